#include "cli/ring/ok_to_stop.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "cli/common/tool/connected.h"
#include "dynamo/stop.h"

namespace dynamo::cli {

void RingOkToStop::build(App& app) {
    App& verb = app.verb("ok-to-stop",
                         "exit 0 if these nodes may be stopped now, else print why not and exit 1");
    verb.operands({.name = "NODE...",
                   .help = "all nodes that would be stopped at the same time",
                   .least = 1,
                   .most = 1000,
                   .complete = CommonOptions::live_nodes},
                  names_);
    verb.flag({.letter = "",
               .name = "--wipe",
               .help = "also ask whether their data may be deleted without a loss"},
              wipes_);
    verb.action(connected(common_, this, &RingOkToStop::run, &CommonOptions::open_prompt_admin));
}

int RingOkToStop::run(Admin& admin) {
    const Reporter reporter = common_.reporter();
    std::vector<std::string> names;
    std::ranges::transform(names_, std::back_inserter(names), &Operand::text);
    const auto verdict = ok_to_stop(admin, names, {.wipe = wipes_});
    if (!verdict) {
        return reporter.error(verdict.error());
    }
    const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                           {"nodes", names},
                                           {"wipe", wipes_},
                                           {"ok", verdict->ok()},
                                           {"reasons", verdict->reasons}};
    std::string text = fmt::format("{} may {}be {}\n", fmt::join(names, " and "),
                                   verdict->ok() ? "" : "not ", wipes_ ? "wiped" : "stopped");
    for (const std::string& obstacle : verdict->reasons) {
        text += obstacle + "\n";
    }
    const int printed = print(common_.json() ? dumped(object) + "\n" : text);
    return printed == exits::done && !verdict->ok() ? exits::no : printed;
}

}  // namespace dynamo::cli
