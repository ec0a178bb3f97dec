#compdef meridian
# Completion of meridian for zsh. compadd quotes the candidates.
_meridian() {
    local program=${${(Q)words[1]}/#\~\//$HOME/} typed=${(Q)PREFIX}
    [[ -n $compstate[quote] ]] && typed=$PREFIX
    local -a lines names described
    lines=("${(@f)$("$program" __complete -- "${(@Q)words[2,CURRENT-1]}" "$typed" 2>/dev/null </dev/null)}")
    if [[ $lines[1] == files ]]; then
        compset -P '--[^=]#='
        _files
        return
    fi
    shift lines
    names=("${(@)lines:#*$'\t'*}")
    described=("${(@)${(@M)lines:#*$'\t'*}/$'\t'/:}")
    _describe meridian described
    compadd -S '' -- "${(@M)names:#*/}"
    compadd -- "${(@)names:#*/}"
    (( compstate[nmatches] ))
}
if [[ $funcstack[1] == _meridian ]]; then
    _meridian "$@"
else
    compdef _meridian meridian
fi
