#include "daemon/storage/salvage/rocks_module.h"

#include <dlfcn.h>

#include <string>
#include <string_view>
#include <system_error>

namespace dynamo {
namespace {

constexpr std::string_view module_prefix = "rocksdb-";

std::string release_of_module(const std::filesystem::path& module) {
    return module.stem().string().substr(module_prefix.size());
}

/// Returns the release of a module that is installed instead of `wanted`; empty if there is none.
std::string other_installed_release(const std::filesystem::path& wanted) {
    std::string release;
    std::error_code failed;
    for (std::filesystem::directory_iterator entry(wanted.parent_path(), failed), end;
         !failed && entry != end; entry.increment(failed)) {
        const std::filesystem::path name = entry->path().filename();
        if (name == wanted.filename()) return {};
        if (name.string().starts_with(module_prefix) && name.extension() == ".so")
            release = release_of_module(name);
    }
    return release;
}

}  // namespace

Result<const RocksModule*> load_rocks_module() {
    std::error_code unknown;
    const auto program = std::filesystem::read_symlink("/proc/self/exe", unknown);
    const auto file = program.parent_path().parent_path() / DYNAMO_ROCKS_MODULE;
    // It stays loaded: the library's threads run until the process ends.
    void* const loaded = ::dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL);
    const void* const found = loaded == nullptr ? nullptr : ::dlsym(loaded, "dynamo_rocks_module");
    if (found != nullptr) return static_cast<const RocksModule*>(found);
    // NOLINTNEXTLINE(concurrency-mt-unsafe): glibc keeps the text for each thread
    const std::string why = ::dlerror();
    if (const std::string other = other_installed_release(file); !other.empty())
        return fail(Code::bad_request,
                    "this program has version " + release_of_module(file) +
                        ", but the engine rocksdb in " + file.parent_path().string() +
                        " has version " + other +
                        "; install the packages dynamod and dynamo-tools of the same version");
    return fail(Code::bad_request,
                "the engine rocksdb is not installed (" + why +
                    "); install the package dynamod, or librocksdb-dev and build again");
}

}  // namespace dynamo
