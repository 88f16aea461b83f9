# set_of GENERATORS NAME [SPEC]: an ApplicationSet whose Applications install the chart.
set_of() {
    put sync/a.yaml "$(object argoproj.io/v1alpha1 ApplicationSet all \
        "generators: [$1], template: {metadata: {name: '$2'}, spec: {source: {repoURL: a, path: chart}}}, $3")"
}
chart "$(pod '{{ .Release.Name }}.{{ .Values.a }}')"
put envs/Prod_EU/app.json '{"team": {"name": "red"}, "apps": [{"app": "web"}, {"app": "api"}]}'
put envs/dev/app.json '{"team": {"name": "blue"}, "apps": []}'

## A list with a selector and a template of its own
set_of '{list: {elements: [{app: web, tier: a}, {app: api, tier: b}], template: {spec: {source: {path: "", helm: {values: "a: {{tier}}"}}}}},
  selector: {matchLabels: {tier: a}}}' '{{ app }}'
run; has 'Pod web.a'; lacks 'Pod api' 'Pod test' 'ownerReferences'

## Directories, in both syntaxes
generator='{git: {directories: [{path: envs/dev, exclude: true}, {path: "envs/*"}]}}'
set_of "$generator" '{{path[0]}}-{{path.basenameNormalized}}'
run; has 'Pod envs-prod-eu.'; lacks envs-dev
set_of "$generator" '{{ index .path.segments 0 }}-{{ .path.basename | normalize }}' 'goTemplate: true'
run; has 'Pod envs-prod-eu.'; lacks envs-dev

## A wildcard for files matches slashes, and a changed file changes only its own Application
set_of '{git: {files: [{path: "envs/*.json"}], pathParamPrefix: at, values: {v: "{{team.name}}"}}}' '{{values.v}}-{{at.path.filename}}'
run; has 'Pod red-app.json.' 'Pod blue-app.json.'
commit; sed -i s/blue/green/ envs/dev/app.json
change; has 'Pod green-'; lacks 'Pod red-'
echo '{' >envs/dev/app.json
change; has 'exit 4' 'reading envs/dev/app.json'; lacks 'removal of Pod'

## The second generator of a matrix sees the parameters of the first
set_of '{matrix: {generators: [{list: {elements: [{env: dev}]}}, {git: {files: [{path: "envs/{{env}}/*"}]}}]}}' '{{env}}-{{team.name}}'
run; has 'Pod dev-blue.'; lacks dev-red
set_of '{matrix: {generators: [{git: {files: [{path: "envs/**/app.json"}]}}, {list: {elementsYaml: "{{ toJson .apps }}"}}]}}' \
    '{{ $team := .team }}{{ $team.name }}-{{ .app }}' \
    "goTemplate: true, templatePatch: '{{ if eq .app \"web\" }}spec: {source: {helm: {valuesObject: {a: patched} } } }{{ end }}'"
run; has 'Pod red-web.patched' 'Pod red-api.default'

## What cannot be expanded is named
one='{list: {elements: [{a: b}]}}'
set_of '{git: {directories: [{path: "none/*"}]}}' a; run; has 'matches nothing'
set_of '{git: {files: [{path: "["}]}}' a; run; has 'pattern is invalid'
set_of '{git: {revision: v1.0, files: [{path: a}]}}' a; run; has 'git revision v1.0'
set_of "$one, $one" a; run; has 'Application a twice'
set_of "$one" '{{c}}'; run; has 'invalid name'
set_of "$one" '{{ .c }}' 'goTemplate: true, goTemplateOptions: [missingkey=error]'; run; has 'is missing'
set_of "$one" '{{ slugify .a }}' 'goTemplate: true'; run; has 'not defined'
many="{list: {elements: [$(printf '{},%.0s' {1..40})]}}"
set_of "{matrix: {generators: [$many, $many]}}" a; run; has 'more than 1000'

## A set that cannot be expanded blocks only its own changes
set_of '{clusters: {}}' a
run; has 'does not expand its clusters generator'
commit; echo text >README.md
change; has 'exit 0'
set_of '{clusters: {}}' b
change; has 'exit 4'
