#include "libdynamo/recipes/merge_siblings.h"

#include <memory>
#include <utility>

#include "libdynamo/recipes/read_modify_write.h"

namespace dynamo::recipes {
namespace {

class SiblingMerger final : public Modifier {
  public:
    SiblingMerger(async::Io& io, const std::string& key, const MergeSettings& settings,
                  MergeOutcome& merged)
        : io_(io), key_(key), settings_(settings), merged_(merged) {}

    async::Task<Result<Got>> read() override { return io_.get(key_, {.r = settings_.r}); }

    async::Task<Result<Next>> modify(Result<Got>& got) override {
        if (!got) {
            if (writes_ > 0) got.error().applied = Applied::yes;
            co_return std::unexpected(got.error());
        }
        const Values values = got->values();
        merged_.values_after = values.size();
        if (writes_ == 0) merged_.values_before = values.size();
        if (values.size() <= 1 || writes_ == settings_.max_writes) co_return Next();
        auto resolved = settings_.resolve(values);
        if (!resolved) co_return std::unexpected(resolved.error());
        value_ = std::move(resolved->value);
        co_return Next{
            .kind = Next::Kind::put, .value = &value_, .ttl = resolved->ttl, .w = settings_.w};
    }

    async::Task<Result<Next>> on_written(const Got& /*got*/,
                                         const Result<Stored>& stored) override {
        if (!stored) co_return std::unexpected(stored.error());
        ++writes_;
        merged_.context = stored->context;
        co_return Next{Next::Kind::read};
    }

  private:
    async::Io& io_;
    const std::string& key_;
    const MergeSettings& settings_;
    MergeOutcome& merged_;
    std::string value_;
    unsigned writes_ = 0;
};

}  // namespace

async::Task<MergeOutcome> merge_siblings(async::Io& io, std::string key, MergeSettings settings) {
    MergeOutcome merged;
    SiblingMerger merger(io, key, settings, merged);
    const auto ended = co_await read_modify_write(io, key, merger);
    if (!ended) merged.error = ended.error();
    co_return merged;
}

void merge_siblings(Client& client, std::string key, MergeSettings settings,
                    std::function<void(MergeOutcome)> done) {
    const std::shared_ptr<async::Io> io = async::io_of(client);
    const auto task = merge_siblings(*io, std::move(key), std::move(settings));
    task.then([io, task, done = std::move(done)] { done(task.take()); });
}

}  // namespace dynamo::recipes
