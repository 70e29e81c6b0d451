// A storage that passes all on to another. A test overrides what it wants to see or to break.
#pragma once

#include "daemon/storage/storage.h"

namespace dynamo::test {

class ForwardingStorage : public Storage {
  public:
    explicit ForwardingStorage(Storage& under) : under_(under) {}
    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        return under_.get(table, key);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        return under_.put(table, key, value);
    }
    Result<void> erase(Table table, BytesView key) override { return under_.erase(table, key); }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return under_.scan(table, first, end, visit);
    }
    Result<void> drop(Table table) override { return under_.drop(table); }
    Result<void> commit(Durability durability) override { return under_.commit(durability); }
    [[nodiscard]] bool has_changes() const override { return under_.has_changes(); }
    void rollback() override { under_.rollback(); }
    Result<Usage> usage() override { return under_.usage(); }

  private:
    Storage& under_;
};

}  // namespace dynamo::test
