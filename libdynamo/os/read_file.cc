#include "libdynamo/os/read_file.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "libdynamo/os/descriptor.h"

namespace dynamo {

Result<std::string> read_to_end(int descriptor, const std::string& name, std::size_t max_bytes) {
    const auto too_large = [&] {
        return fail(Code::too_large,
                    name + " is larger than " + std::to_string(max_bytes) + " bytes");
    };
    if (struct stat status{};
        ::fstat(descriptor, &status) == 0 && S_ISREG(status.st_mode) &&
        std::cmp_greater(status.st_size - ::lseek(descriptor, 0, SEEK_CUR), max_bytes))
        return too_large();
    std::string out;
    std::array<char, 65536> chunk;
    for (;;) {
        const ssize_t count = ::read(descriptor, chunk.data(), chunk.size());
        if (count < 0 && errno == EINTR) continue;
        if (count < 0)
            return fail(Code::bad_request, "cannot read " + name + ": " + std::strerror(errno));
        if (count == 0) return out;
        out.append(chunk.data(), static_cast<std::size_t>(count));
        if (out.size() > max_bytes) return too_large();
    }
}

Result<std::string> read_file(const std::string& path, std::size_t max_bytes) {
    const Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file.is_open())
        return fail(Code::bad_request, "cannot open " + path + ": " + std::strerror(errno));
    return read_to_end(file.get(), path, max_bytes);
}

}  // namespace dynamo
