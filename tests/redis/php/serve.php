<?php
// Answers each line ["name", arguments...] with {"value": ...} or {"error": "..."}.
function serve(array $actions): void
{
    while ($line = fgets(STDIN)) {
        $words = json_decode($line, true);
        $action = $actions[array_shift($words)];
        try {
            $outcome = ['value' => $action(...$words)];
        } catch (Throwable $error) {
            $outcome = ['error' => $error->getMessage()];
        }
        echo json_encode($outcome), "\n";
    }
}
