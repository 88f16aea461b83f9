# A helmfile with two releases of a local chart.
chart "$(claim '{{ .Release.Name }}-{{ .Values.a }}')"
put web.yaml.gotmpl 'a: {{ .Environment.Name }}-one'
put helmfile.yaml 'environments: {default: {}, prod: {}}' "releases:
- {name: web, namespace: shop, chart: ./chart, values: [web.yaml.gotmpl]}
- {name: api, chart: ./chart, hooks: [{events: [prepare], command: touch, args: [$PWD/.git/ran]}]}"

## A helmfile runs only with the flag
run; has 'helmfile helmfile.yaml' --allow-commands
test ! -e .git/ran
run --allow-commands; has 'name: web-default-one' 'namespace: shop' 'name: api-default'; lacks test-default
test -e .git/ran

## The project file selects the environment
put squall.yaml 'targets: [{path: helmfile.yaml, variables: {HELMFILE_ENVIRONMENT: prod}}]'
run --allow-commands; has 'name: web-prod-one'

## A change is an upgrade with Helm
commit
change --allow-commands; has 'no workload is affected'
sed -i s/one/two/ web.yaml.gotmpl
change --allow-commands; has 'error lost-data: Helm deletes'

## An included helmfile is no target of its own
mkdir apps; mv chart helmfile.yaml web.yaml.gotmpl apps; put helmfile.yaml 'helmfiles: [apps/helmfile.yaml]'
run --allow-commands; has 'name: web-default-one'; lacks '"name":"apps/helmfile.yaml"'

## A Job may get a new name in each deploy, and a Secret a new value
put chart/templates/all.yaml "$(job '{{ .Release.Name }}-{{ .Release.Revision }}' '{{ .Values.a }}')" \
    "$(job '{{ .Release.Name }}-{{ randAlpha 9 | lower }}' '{{ .Values.a }}')" \
    $'apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {password: {{ randAlpha 9 }} }'
commit; sed -i s/one/two/ web.yaml.gotmpl
change --allow-commands; has 'advice regenerated-secret'; lacks immutable-field

## A number in the name of a Job is not always the revision
put chart/templates/all.yaml "$(job '{{ .Release.Name }}-r{{ .Release.Revision }}-load' '{{ .Values.a }}')" \
    "$(job '{{ .Release.Name }}-step-1' '{{ .Values.a }}')"
commit; sed -i s/one/two/ web.yaml.gotmpl
change --allow-commands; has 'error immutable-field' '"object":"Job web-step-1"'; lacks '"object":"Job web-r1-load"'

## The objects are those that helmfile renders
chart "$(pod '{{ .Release.Name }}-{{ .Release.Namespace }}-{{ .Values.a }}-{{ .Values.b }}')"
cat >>helmfile.yaml <<END
- {name: more, namespace: more, chart: ./chart, needs: [shop/web], values: [{a: x, b: x}], set: [{name: b, value: z}]}
- {name: gone, chart: ./chart, installed: false}
END
objects() { grep -v '^#' | kubectl annotate --local -f - a=b -o json | jq -cS 'del(.metadata.namespace)' | sort; }
run --allow-commands; has more-more-x-z
diff <(helmfile template | objects) <(objects <../objects) >&2

## A release that leaves the file stays installed, and keeps its objects
chart "$(claim 'data-{{ .Values.a }}')"; commit
sed -i '/name: api/d' helmfile.yaml; change --allow-commands; lacks 'error lost-data'
git checkout -q .; sed -i 's/name: web/name: site/' helmfile.yaml; change --allow-commands; has 'exit 1' 'invalid ownership metadata'

## A hook may use a new Secret of a release that it needs
put keys/Chart.yaml '{apiVersion: v2, name: keys, version: 1.0.0}'
put keys/templates/all.yaml "$(secret one 'a: YQ==')"
put helmfile.yaml 'releases: [{name: keys, chart: ./keys}, {name: web, chart: ./chart, needs: [keys]}]'
commit
put keys/templates/two.yaml "$(secret two 'a: YQ==')"
put chart/templates/hook.yaml "$(job 'migrate, annotations: {helm.sh/hook: pre-upgrade}' | sed "s/args: \[''\]/$(reads two a)/")"
change --allow-commands; has 'exit 0' secretKeyRef; lacks blocked-upgrade
