// Looks at a store's files around the library's recovery, which would destroy what a salvage needs,
// or pass over damage without a word.
//
// Threads: one owner at a time
// Errors:  corrupt if recovery must not run; storage
#pragma once

#include "daemon/storage/salvage/log_reader.h"
#include "daemon/storage/salvage/page_versions.h"

namespace dynamo {

/// Fails unless the library can read the log up to the last commit that was acknowledged.
[[nodiscard]] Result<LogSummary> check_log(const std::filesystem::path& directory);
/// Fails if a table has changes that the log lacks. It reads all tables.
[[nodiscard]] Result<void> check_copy(const std::filesystem::path& directory,
                                      const LogSummary& log);

/// Notes the files as damaged that are cut, or whose first page is damaged or that of another file.
[[nodiscard]] Result<void> check_table_files(const std::filesystem::path& directory,
                                             const LogSummary& log, PageVersions& versions);
/// Renames the files that are noted as damaged, so that recovery passes over them. Returns whether
/// there were any.
[[nodiscard]] Result<bool> hide_damaged_files(const std::filesystem::path& directory,
                                              const PageVersions& versions);
/// After recovery: every page of every file has to stay there. Returns the first pages.
[[nodiscard]] Result<std::map<std::string, MetaPage>> settle_table_files(
    const std::filesystem::path& directory, PageVersions& versions);

}  // namespace dynamo
