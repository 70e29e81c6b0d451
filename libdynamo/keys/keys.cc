#include "dynamo/keys.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zmq.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

constexpr std::size_t key_bytes = 32;
/// ZeroMQ's text form, with the NUL at its end.
using Z85 = std::array<char, 41>;

/// Returns the 32 bytes of either text form; empty for anything else.
Bytes bytes_of(std::string_view text) {
    Bytes bytes;
    if (text.size() == 2 * key_bytes && from_hex(text, bytes)) return bytes;
    Z85 coded{};
    if (text.size() != coded.size() - 1) return {};
    std::ranges::copy(text, coded.begin());
    std::array<std::uint8_t, key_bytes> decoded{};
    if (zmq_z85_decode(decoded.data(), coded.data()) == nullptr) return {};
    return {decoded.begin(), decoded.end()};
}

Result<KeyPair> pair_of(const Bytes& secret) {
    Z85 text{};
    Z85 open{};
    const std::vector<std::uint8_t> bytes(secret.begin(), secret.end());
    (void)zmq_z85_encode(text.data(), bytes.data(), bytes.size());
    if (zmq_curve_public(open.data(), text.data()) != 0)
        return fail(Code::internal, "this libzmq has no encryption (CURVE)");
    return KeyPair{to_hex(bytes_of(open.data())), to_hex(secret)};
}

std::unexpected<Error> file_error(const std::string& file, std::string_view doing) {
    return fail(Code::bad_request, "cannot " + std::string(doing) + " the key file " + file + ": " +
                                       std::strerror(errno));
}

std::string_view without_blanks(std::string_view text) {
    constexpr std::string_view blank = " \t\r\"";
    const auto first = text.find_first_not_of(blank);
    if (first == std::string_view::npos) return {};
    return text.substr(first, text.find_last_not_of(blank) - first + 1);
}

/// Makes the directory entry of the open file durable. Returns false with the reason in errno.
bool sync_name(const std::filesystem::path& file, int descriptor) {
    const int directory =
        ::open((file.parent_path() / ".").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    // A directory may take new files and still not be readable.
    if (directory < 0) return ::syncfs(descriptor) == 0;
    // Some network file systems cannot sync a directory.
    const bool is_synced = ::fsync(directory) == 0 || errno == EINVAL;
    (void)::close(directory);
    return is_synced;
}

}  // namespace

Result<std::string> key_from_text(std::string_view text) {
    const auto key = without_blanks(text);
    const Bytes bytes = bytes_of(key);
    if (!bytes.empty()) return to_hex(bytes);
    return fail(Code::bad_request,
                "'" + std::string(key.substr(0, 2 * key_bytes)) +
                    "' is not a key: write the 64 digits that dyn-keygen prints");
}

Result<KeyPair> make_key_pair() {
    Z85 open{};
    Z85 secret{};
    if (zmq_curve_keypair(open.data(), secret.data()) != 0)
        return fail(Code::internal, "this libzmq has no encryption (CURVE)");
    return KeyPair{to_hex(bytes_of(open.data())), to_hex(bytes_of(secret.data()))};
}

Result<KeyPair> load_key(const std::string& file) {
    std::ifstream stream(file);
    struct stat status{};
    if (!stream || ::stat(file.c_str(), &status) != 0) return file_error(file, "read");
    // Kubernetes and systemd hand a secret to a service by its group.
    if ((status.st_mode & (S_IWGRP | S_IRWXO)) != 0)
        return fail(Code::bad_request,
                    "the key file " + file + " is open to other users; run chmod 600 " +
                        shell_word(file, "FILE") + ", or mount it with mode 0440");
    for (std::string line; std::getline(stream, line);) {
        const auto equals = line.find('=');
        if (line.starts_with('#') || equals == std::string::npos) continue;
        if (without_blanks(std::string_view(line).substr(0, equals)) != "secret") continue;
        const Bytes secret = bytes_of(without_blanks(std::string_view(line).substr(equals + 1)));
        if (!secret.empty()) return pair_of(secret);
    }
    return fail(Code::bad_request, file +
                                       " has no line 'secret = KEY'; make a key file "
                                       "with dyn-keygen FILE");
}

Result<void> save_key(const std::string& file, const KeyPair& pair) {
    const int descriptor = ::open(file.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (descriptor < 0 && errno == EEXIST)
        return fail(Code::refused,
                    file + " exists already; a new key would lock out whoever uses it");
    if (descriptor < 0) return file_error(file, "create");
    std::ostringstream text;
    text << "# Whoever has the secret key can act as its owner. The public key is no secret.\n"
         << "public = " << pair.public_key << "\nsecret = " << pair.secret_key << "\n";
    const std::string content = text.str();
    const bool is_written = ::write(descriptor, content.data(), content.size()) ==
                                static_cast<ssize_t>(content.size()) &&
                            ::fsync(descriptor) == 0 && sync_name(file, descriptor);
    const auto error = is_written ? Result<void>{} : Result<void>(file_error(file, "write"));
    (void)::close(descriptor);
    if (!is_written) (void)::unlink(file.c_str());
    return error;
}

}  // namespace dynamo
