// The options for writes that several tools share, and the handling of contexts.
//
// Threads: one owner
#pragma once

#include <optional>
#include <string>

#include "cli/common/bulk/batch.h"
#include "cli/common/io/files.h"
#include "cli/common/tool/options.h"
#include "dynamo/types.h"

namespace dynamo::cli {

/// Declares -w of a tool that writes.
void declare_w(App& app, unsigned& w);

/// Declares -w, -C, --print-context and --trace.
class WriteOptions {
  public:
    void declare(App& app);
    void declare_batch(App& app, const std::string& help, ListKind list);

    /// Reads the context file or token, if one was given. Call it after reading stdin: an earlier
    /// dyn-get in the pipe has written its file by then.
    [[nodiscard]] Result<void> load_context();
    [[nodiscard]] bool has_context() const { return source_.has_value(); }
    [[nodiscard]] const ContextToken& context() const { return source_->token; }
    [[nodiscard]] unsigned w() const { return w_; }
    [[nodiscard]] bool trace() const { return trace_; }
    [[nodiscard]] bool names_context() const { return context_.has_value(); }

    /// Call it after a write. Saves the new context in the file of the old one, so that writes can
    /// be chained, and prints what was requested.
    [[nodiscard]] int finish(const CommonOptions& common, const std::string& key,
                             const Stored& stored) const;

    [[nodiscard]] unsigned in_flight() const { return in_flight_; }
    [[nodiscard]] bool is_batch() const { return batch_.has_value(); }
    [[nodiscard]] Batch::Settings batch_settings(const std::string& verb) const;

  private:
    unsigned w_ = 0;
    std::optional<std::string> context_;
    std::optional<ContextSource> source_;
    bool print_context_ = false;
    bool trace_ = false;
    std::optional<std::string> batch_;
    TableColumns columns_;
    unsigned in_flight_ = default_in_flight;
};

}  // namespace dynamo::cli
