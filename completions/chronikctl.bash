# Completes chronikctl in bash. The program itself says what can follow, and asks the cluster for names.
eval "$(COMPLETE=bash chronikctl)"

# Bash splits --topic=o into three words. The program gets them as --topic o.
_chronikctl() {
    local index current=$COMP_CWORD joined=()
    for index in "${!COMP_WORDS[@]}"; do
        if ((index == 0)) || [[ ${COMP_WORDS[index]} != = || ${COMP_WORDS[index - 1]} != --* ]]; then
            joined+=("${COMP_WORDS[index]}")
        elif ((index == COMP_CWORD)); then
            joined+=("")
        elif ((index < COMP_CWORD)); then
            current=$((current - 1))
        fi
    done
    local COMP_WORDS=("${joined[@]}") COMP_CWORD=$current
    _clap_complete_chronikctl "$@"
}
# The options of the program's own registration stay.
eval "$(complete -p chronikctl | sed 's/_clap_complete_chronikctl/_chronikctl/')"
