// The last member of each installed struct: it holds the fields that later releases add.
//
// A compiled program knows the size of a struct and the place of each field, so neither may change.
// Added fields therefore live on the heap, in a type that only the library knows, and a program
// reaches them through methods of the struct. The program copies, compares and destroys them
// through virtual functions, so it also does that correctly for fields that are newer than itself.
//
// Programs leave this member alone. dynamo-hacking(7) says how to add a field.
//
// Shape:   one pointer, which is null while all added fields have their defaults
// Threads: value type
#pragma once

#include <concepts>
#include <utility>

namespace dynamo {

class Extension {
  public:
    Extension() = default;
    constexpr Extension(const Extension& other)
        : holder_(other.holder_ == nullptr ? nullptr : other.holder_->clone()) {}
    constexpr Extension(Extension&& other) noexcept : holder_(other.holder_) {
        other.holder_ = nullptr;
    }
    constexpr Extension& operator=(Extension other) noexcept {
        std::swap(holder_, other.holder_);
        return *this;
    }
    constexpr ~Extension() { delete holder_; }

    /// Added fields count only if their type has an operator==.
    constexpr bool operator==(const Extension& other) const {
        if (holder_ != nullptr) return holder_->equals(other);
        return other.holder_ == nullptr || other.holder_->equals(*this);
    }

    /// For the library, which must name the same type `Fields` in all calls for one struct.
    template <typename Fields>
    [[nodiscard]] const Fields& get() const {
        static const Fields defaults{};
        return holder_ == nullptr ? defaults : static_cast<HolderOf<Fields>*>(holder_)->fields;
    }
    template <typename Fields>
    [[nodiscard]] Fields& edit() {
        if (holder_ == nullptr) holder_ = new HolderOf<Fields>();
        return static_cast<HolderOf<Fields>*>(holder_)->fields;
    }

  private:
    struct Holder {
        virtual ~Holder() = default;
        [[nodiscard]] virtual Holder* clone() const = 0;
        [[nodiscard]] virtual bool equals(const Extension& other) const = 0;
    };
    template <typename Fields>
    struct HolderOf final : Holder {
        [[nodiscard]] Holder* clone() const override { return new HolderOf(*this); }
        [[nodiscard]] bool equals([[maybe_unused]] const Extension& other) const override {
            if constexpr (std::equality_comparable<Fields>)
                return fields == other.get<Fields>();
            else
                return true;
        }
        Fields fields{};
    };

    Holder* holder_ = nullptr;
};

}  // namespace dynamo
