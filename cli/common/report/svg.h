// Draws the ring: as one self-contained SVG file, or as a figure of an HTML page.
//
// Each partition is a spoke of its copies, coloured by zone. Spokes are sorted by how many copies
// are up, so what is at risk or moves forms one wedge at the top, which a band around the ring
// marks.
//
// Threads: any
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "dynamo/health.h"

namespace dynamo::cli {

[[nodiscard]] std::string ring_svg(const ClusterHealth& health);

/// Returns the circle alone, an element for a page that has ring_colours() and its own style for
/// the classes head, small and mid.
[[nodiscard]] std::string ring_figure(const ClusterHealth& health);
/// Returns the rows that explain the figure: a CSS class with a colour, and a text.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> ring_key(
    const ClusterHealth& health);
/// Returns CSS rules: the colours of the figure, and of each node as .n0, .n1, ...
[[nodiscard]] std::string ring_colours(const RingView& ring, std::string_view background);

/// Escapes text for XML content and attributes; bytes that are not UTF-8, and characters that XML
/// does not allow, are replaced.
[[nodiscard]] std::string xml_escaped(std::string_view text);

}  // namespace dynamo::cli
