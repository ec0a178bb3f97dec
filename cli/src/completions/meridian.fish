# Completion of meridian for fish, which quotes the candidates.
function __meridian_complete
    set -l words (commandline -opc)
    set -l typed (commandline -ct | string unescape)
    set -l program (string replace -r '^~/' $HOME/ -- $words[1])
    command -q $program; or return
    set -l lines ($program __complete -- $words[2..] "$typed" 2>/dev/null </dev/null)
    if test "$lines[1]" = files
        __fish_complete_path "$typed"
    else
        string join \n -- $lines[2..]
    end
end
complete -c meridian -e
complete -c meridian -f -a '(__meridian_complete)'
