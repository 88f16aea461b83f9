# What the steps of the GitHub action share: error messages, the origin of a pull request, and the REST API.
# shellcheck shell=bash disable=SC2034 # The steps read the variables that these functions set.

# Ends the step with an error annotation, which must be on one line.
fail() {
    local message=${*//'%'/%25}
    echo "::error::${message//[$'\r\n']/ }"
    exit "${failure_code:-1}"
}

# "require PURPOSE PROGRAM..." fails unless each program is installed.
require() {
    local program
    for program in "${@:2}"; do
        command -v "$program" >/dev/null || fail "cannot $1: $program is not installed; add it to the runner"
    done
}

# A fork that was deleted has no name, so it differs too.
is_from_fork() {
    [ -n "$PULL_REQUEST" ] && [ "$HEAD_REPOSITORY" != "$GITHUB_REPOSITORY" ]
}

# "api FILE PATH [CURL_FLAG...]" writes the response to a request into FILE. If the request fails, so does this function.
# It then sets `status` to the HTTP status, or to 000 if there was no complete response, and `problem` to the cause.
api() {
    local file=$1 path=$2 message
    # The token is not an argument, which other users of the runner could see. curl does not send it to another host.
    if ! status=$(curl --disable --silent --show-error --globoff --location --connect-timeout 30 --max-time 600 \
        --header @<(echo "Authorization: Bearer $GH_TOKEN") --write-out '%{http_code}' --output "$file" \
        "${@:3}" "$GITHUB_API_URL/$path" 2>"$file.error"); then
        status=000
        problem="the request to $GITHUB_API_URL failed: $(<"$file.error")"
        return 1
    fi
    [[ $status != 2?? ]] || return 0
    # A proxy's error page is not JSON.
    message=$(jq --raw-output '.message // empty' "$file" 2>/dev/null) || message=
    problem="the server responded with HTTP $status${message:+ ($message)}"
    return 1
}
