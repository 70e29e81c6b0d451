#include "libdynamo/os/process_identity.h"

#include <pwd.h>
#include <unistd.h>

#include <array>

namespace dynamo {
namespace {

std::string name_of_host() {
    std::array<char, 256> name{};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

std::string name_of_user() {
    passwd entry{};
    passwd* user = nullptr;
    std::array<char, 4096> strings{};
    ::getpwuid_r(::geteuid(), &entry, strings.data(), strings.size(), &user);
    return user ? user->pw_name : std::to_string(::geteuid());
}

}  // namespace

ProcessIdentity process_identity() { return {name_of_host(), ::getpid(), name_of_user()}; }

}  // namespace dynamo
