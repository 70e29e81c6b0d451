#include "daemon/storage/bdb/error.h"

#include <db_cxx.h>

#include <cerrno>

#include "daemon/fs/hidden_cause.h"
#include "daemon/storage/bdb/hooks/system.h"

namespace dynamo {
namespace {

Code code_of(int number, bool panicked) {
    switch (number) {
        case ENOSPC:
        case EDQUOT:
            return Code::storage_full;
        case DB_RUNRECOVERY:
        case DB_CHKSUM_FAIL:
        case DB_PAGE_NOTFOUND:
        case DB_VERIFY_BAD:
        case DB_LOG_VERIFY_BAD:
        case damaged_page_error:
            return Code::corrupt;
        case DB_VERSION_MISMATCH:
        case DB_OLD_VERSION:
            return Code::refused;
            // An I/O error, or missing resources or permissions, say nothing about the files.
        case EIO:
        case EACCES:
        case EPERM:
        case EROFS:
        case EMFILE:
        case ENFILE:
        case ENOMEM:
            return Code::storage;
        default:
            // An environment stops for no other reason than damage.
            return panicked ? Code::corrupt : Code::storage;
    }
}

std::string advice_for(Code code, int number, bool panicked) {
    switch (code) {
        case Code::storage_full:
            return panicked ? "; then start the daemon again" : "";
        case Code::refused:
            return "; the files were made by another release of Berkeley DB";
        default:
            break;
    }
    if (number == EMFILE || number == ENFILE)
        return "; raise the limit of open files: every partition needs one";
    if (number == ENOMEM) return "; give the daemon more memory or a smaller cache";
    return "";
}

}  // namespace

Error bdb_error(int code, bool panicked, std::string_view doing, const std::string& place) {
    const Code meaning = code_of(code, panicked);
    const char* const text =
        code == damaged_page_error ? "a page is damaged" : DbEnv::strerror(code);
    return {meaning, "cannot " + std::string(doing) + " in " + place + ": " + text +
                         hidden_cause(place, code) + advice_for(meaning, code, panicked)};
}

}  // namespace dynamo
