#include "cli/common/dumps/chain_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <utility>

#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/folder.h"
#include "cli/common/io/files.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output_file.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli {
namespace {

Result<DumpFile> file_at(const std::string& path, const std::string& name) {
    const auto file = std::make_shared<Descriptor>(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    struct stat status{};
    if (!file->is_open() || ::fstat(file->get(), &status) != 0) {
        return fail(Code::bad_request,
                    "cannot read " + name + ": " + std::generic_category().message(errno));
    }
    const auto read = [file](std::uint64_t offset, std::size_t size) -> Result<std::string> {
        std::string bytes(size, '\0');
        for (std::size_t at = 0; at < size;) {
            const auto got =
                ::pread(file->get(), &bytes[at], size - at, static_cast<off_t>(offset + at));
            if (got <= 0) {
                return fail(Code::corrupt, "a part of the dump cannot be read");
            }
            at += static_cast<std::size_t>(got);
        }
        return bytes;
    };
    return DumpFile{name, static_cast<std::uint64_t>(status.st_size), read};
}

/// A dump that follows another has an index, which only its compression hides.
Result<void> unpack_to(OutputFile& file, const std::string& path) {
    auto source = Source::open(path);
    if (!source) {
        return std::unexpected(source.error());
    }
    Unpacker unpacker;
    Result<void> done;
    while (done && !source->ended() && !interrupted()) {
        if (const auto filled = source->fill(std::chrono::milliseconds(200)); !filled) {
            return std::unexpected(filled.error());
        }
        std::string bytes;
        done = unpacker.unpack(source->here(), source->ended(), bytes);
        source->take(source->here().size());
        done = done ? file.write(bytes) : done;
    }
    return done;
}

Result<void> rewrite_to(OutputFile& file, const std::string& path) {
    auto input = ChainInput::open({path});
    if (!input) {
        return std::unexpected(input.error());
    }
    if (input->head().since) {
        return unpack_to(file, path);
    }
    DumpWriter writer;
    for (auto done = file.write(writer.head(input->head()));;) {
        const auto record = input->next_one();
        if (!done || !record) {
            return done ? fail(record.error().code, path + ": " + record.error().message) : done;
        }
        if (!*record) {
            return file.write(writer.tail(0, 0));
        }
        done = file.write(writer.record((*record)->key, (*record)->state));
    }
}

/// The copy is gone when the file is closed.
Result<DumpFile> indexed_copy(const std::string& path) {
    const auto scratch = ScratchDirectory::make();
    if (!scratch) {
        return std::unexpected(scratch.error());
    }
    const std::string copy = scratch->path() / "dump";
    auto file = OutputFile::open(copy, OutputFile::Readers::owner);
    if (!file) {
        return std::unexpected(file.error());
    }
    auto done = rewrite_to(*file, path);
    done = done ? file->keep() : done;
    return done ? file_at(copy, path) : std::unexpected(done.error());
}

}  // namespace

Result<std::vector<std::string>> chain_ending_in(const std::string& path) {
    const auto last = find_dump(path);
    if (!last) {
        return std::unexpected(last.error());
    }
    const FoundChain chain =
        last->head.is_incremental() ? DumpFolder::around(path).chain_to(*last) : FoundChain{*last};
    if (const FoundDump& first = chain.front(); first.head.is_incremental()) {
        return missing_link(first.path, *first.head.since, "that is not in the same directory");
    }
    return paths_of(chain);
}

Result<DumpEnd> read_end(const std::string& path) {
    const auto file = file_at(path, path);
    if (const auto end = file ? indexed_end(*file) : std::nullopt; end && end->wall_ms != 0) {
        return *end;
    }
    std::uint64_t live_keys = 0;
    const auto input = ChainInput::verified({path}, [&](const DumpRecord& record) {
        live_keys += is_live_state(record.state) ? 1 : 0;
    });
    if (!input) {
        return std::unexpected(input.error());
    }
    DumpEnd end = input->end();
    if (!input->head().is_incremental()) {
        end.live_keys = live_keys;
    }
    return end;
}

Result<DumpChain> open_chain(const std::vector<std::string>& paths) {
    std::vector<DumpFile> files;
    for (const std::string& path : paths) {
        auto file = file_at(path, path);
        if (file && !has_index(*file)) {
            file = indexed_copy(path);
        }
        if (!file) {
            return std::unexpected(file.error());
        }
        files.push_back(std::move(*file));
    }
    return DumpChain::open(std::move(files));
}

}  // namespace dynamo::cli
