# Completion of the dyn tools for fish: each tool says itself what could stand at the cursor.
function __dyn_complete
    set -l words (commandline -opc)
    set -l current (commandline -ct)
    set -l found (env DYN_COMPLETE=1 $words "$current" 2>/dev/null)
    if set -q found[1]
        printf '%s\n' $found
    else
        # The file may follow --OPTION= or the @ of @FILE.
        set -l before (string match -r -- '^(?:--[^=]+=)?@?' "$current")
        set -l begun (string sub -s (math (string length -- "$before") + 1) -- "$current")
        for path in (__fish_complete_path "$begun")
            printf '%s%s\n' "$before" "$path"
        end
    end
end
for tool in dyn-get dyn-put dyn-incr dyn-del dyn-copy dyn-keys dyn-dump dyn-load dyn-merge dyn-update dyn-lock dyn-watch dyn-ring dyn-top dyn-stats dyn-cluster dyn-keygen dyn-merkle-diff dyn-repair dyn-bench dyn-http dyn-redis dyn
    complete -c $tool -f -a '(__dyn_complete)'
end
