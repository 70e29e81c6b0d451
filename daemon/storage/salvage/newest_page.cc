#include "daemon/storage/salvage/newest_page.h"

namespace dynamo {
namespace {

Result<void> raise_to_newest(Lsn& newest, const InputFile& file) {
    constexpr std::size_t step_bytes = 16 * max_page_bytes;
    const auto first = file.read(0, min_page_bytes);
    if (!first) return std::unexpected(first.error());
    const auto meta = parse_meta_page(*first);
    // Such a file is salvaged anyway.
    if (!meta) return {};
    for (std::uint64_t offset = 0; offset < file.size(); offset += step_bytes) {
        const auto bytes = file.read(offset, step_bytes);
        if (!bytes) return std::unexpected(bytes.error());
        for (std::size_t at = 0; at + meta->page_bytes <= bytes->size(); at += meta->page_bytes) {
            const Page page(BytesView(*bytes).substr(at, meta->page_bytes));
            if (page.lsn() > newest && page.has_right_checksum()) newest = page.lsn();
        }
    }
    return {};
}

}  // namespace

Result<Lsn> newest_page_in(const std::filesystem::path& directory, const SkipUnreadable& skip) {
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    Lsn newest = 0;
    for (const std::string& name : *names) {
        if (name != catalog_file && !parse_file_name(name)) continue;
        const auto file = InputFile::open(directory / name, skip);
        if (!file) return std::unexpected(file.error());
        if (auto read = raise_to_newest(newest, *file); !read) return std::unexpected(read.error());
    }
    return newest;
}

}  // namespace dynamo
