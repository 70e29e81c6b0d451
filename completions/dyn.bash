# Completion of the dyn tools for bash: each tool says itself what could stand at the cursor.
_dyn() {
    local line=${COMP_LINE:0:COMP_POINT} current='' candidate
    local -a words
    # Without -r, so that a backslash makes a space a part of the word.
    read -a words <<<"$line"
    [[ $line == *[[:space:]] ]] && words+=('')
    current=${words[-1]}
    # Bash replaces only what follows its last word break.
    local kept=${current%"${current##*[=:]}"}
    COMPREPLY=()
    while IFS=$'\t' read -r candidate _; do
        candidate=${candidate#"$kept"}
        [[ $candidate ]] && printf -v candidate %q "$candidate"
        COMPREPLY+=("$candidate")
    done < <(DYN_COMPLETE=1 "${words[@]}" 2>/dev/null)
    current=${current#"$kept"}
    [[ ${#COMPREPLY[@]} == 0 && $current == @* ]] && _dyn_file_after_at "${current#@}"
}
# Bash itself offers files for a whole word only, not for what follows the @ of @FILE.
_dyn_file_after_at() {
    local file
    while IFS= read -r file; do
        [[ -d $file ]] && file+=/
        printf -v file %q "$file"
        COMPREPLY+=("@$file")
    done < <(compgen -f -- "$1")
    [[ ${#COMPREPLY[@]} == 1 && ${COMPREPLY[0]} == */ ]] && compopt -o nospace 2>/dev/null
}
complete -o default -o nosort -F _dyn dyn-get dyn-put dyn-incr dyn-del dyn-copy dyn-keys dyn-dump dyn-load dyn-merge dyn-update dyn-lock dyn-watch dyn-ring dyn-top dyn-stats dyn-cluster dyn-keygen dyn-merkle-diff dyn-repair dyn-bench dyn-http dyn-redis dyn
