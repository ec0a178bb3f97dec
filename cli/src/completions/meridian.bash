# Completion of meridian for bash. The program prints the candidates already quoted.
_meridian() {
    local program=${1/#\~\//$HOME/} kind candidate
    COMPREPLY=()
    {
        read -r kind
        while IFS= read -r candidate; do COMPREPLY+=("$candidate"); done
    } < <("$program" __complete --bash -- "$2" "${COMP_LINE:0:COMP_POINT}" 2>/dev/null </dev/null)
    if [[ $kind == files ]]; then
        compopt -o default -o bashdefault 2>/dev/null
    elif [[ ${COMPREPLY[0]-} == */ ]]; then
        compopt -o nospace 2>/dev/null
    fi
    return 0
}
complete -F _meridian meridian
