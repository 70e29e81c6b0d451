#include "cli/common/report/report.h"

namespace dynamo::cli {

// NOLINTNEXTLINE(readability-function-size): one text
std::string_view report_style() {
    return R"(:root {
    --page: #fff; --text: #1b1f24; --faint: #57606a; --line: #d0d7de; --code: #eef1f4;
    --good: #116329; --bad: #a40e26; --warn: #7d4e00; --focus: #0550ae;
}
@media (prefers-color-scheme: dark) {
    :root {
        --page: #11151a; --text: #e6eaee; --faint: #9ea8b3; --line: #3a434d; --code: #232a32;
        --good: #56d364; --bad: #ff938a; --warn: #e3b341; --focus: #79c0ff;
    }
}
* { box-sizing: border-box; }
body {
    margin: 0 auto; padding: 1rem; max-width: 96rem;
    background: var(--page); color: var(--text);
    font: 1rem/1.5 system-ui, -apple-system, "Segoe UI", "DejaVu Sans", sans-serif;
    overflow-wrap: anywhere;
}
h1 { margin: 0; font-size: 1.6rem; line-height: 1.2; }
h2 { margin: 2rem 0 .5rem; font-size: 1.2rem; }
header span { display: inline-block; }
header p, caption, figcaption { margin: .25rem 0; color: var(--faint); }
header p, figcaption { font-size: .9rem; }
/* Text from other machines must not change the direction of what is around it. */
h1, li, td, th, code { unicode-bidi: isolate; }

.verdict { margin-top: 1rem; padding: .75rem 1rem; border: 1px solid; border-left-width: .5rem; }
.verdict h2 { margin: 0; }
.verdict h2::first-letter { text-transform: uppercase; }
.good { border-color: var(--good); }
.bad { border-color: var(--bad); }
.planned { border-color: var(--warn); }
.planned h2 { color: var(--warn); }
.good h2 { color: var(--good); }
.bad h2 { color: var(--bad); }
ol, ul { padding-left: 1.5rem; }
.verdict li { margin-bottom: .75rem; }
.verdict p { margin-bottom: .25rem; }
/* One click selects a whole command. */
code {
    padding: .1rem .35rem; border-radius: .25rem; background: var(--code);
    font: .9rem/1.7 ui-monospace, "DejaVu Sans Mono", monospace; user-select: all;
    -webkit-box-decoration-break: clone; box-decoration-break: clone;
}
code span { display: inline-block; max-width: 100%; }

@media (min-width: 70rem) {
    .beside { display: flex; gap: 2rem; }
    .beside > div { flex: 1; min-width: 0; }
    .beside > section { flex: 0 0 24rem; }
}

.frame { overflow-x: auto; container-type: inline-size; }
.frame:focus-visible { outline: 3px solid var(--focus); outline-offset: 2px; }
table { border-collapse: collapse; font-variant-numeric: tabular-nums; font-size: .9rem; }
/* It stays in view while the table under it scrolls. */
caption { text-align: left; }
caption span { display: block; position: sticky; left: 0; max-width: 100cqw; }
th, td { padding: .35rem .6rem .35rem 0; border-bottom: 1px solid var(--line); text-align: left;
         white-space: nowrap; vertical-align: top; }
thead th { color: var(--faint); font-size: .8rem; letter-spacing: .04em; }
.right { text-align: right; }
td div { width: max-content; max-width: 24rem; white-space: normal; }
.state { color: var(--warn); font-weight: 600; }
.state.up { color: var(--good); }
.state.down, .state.gone, .state.stranger { color: var(--bad); }
.swatch { width: .8em; height: .8em; margin-right: .5em; }

figure { margin: 0; max-width: 40rem; }
figure > svg { display: block; width: 100%; fill: var(--text); font-size: 15px; }
.head { font-weight: 600; }
.small { font-size: 12.5px; fill: var(--faint); }
.mid { text-anchor: middle; }

@media print {
    :root { font-size: 9pt; }
    body { max-width: none; padding: 0; }
    .frame { overflow: visible; }
    th, td { white-space: normal; overflow-wrap: break-word; }
    h2 { break-after: avoid; }
    figure { max-width: 9cm; }
    figure, tr, li { break-inside: avoid; }
}
)";
}

}  // namespace dynamo::cli
