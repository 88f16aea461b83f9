# A target of the project file whose manifests a command prints.
put squall.yaml 'targets: [{path: app, command: sh print.sh, variables: {NAME: data}, deployTool: kubectl-prune}]'
put app/claim.in "$(claim NAME)"
put app/print.sh 'sed "s/NAME/$NAME$PASSWORD/" claim.in'

## No command of either version runs without the flag
echo "touch $PWD/ran" >>app/print.sh; commit
run; has 'exit 4' --allow-commands
change; has 'exit 4' --allow-commands
test ! -e ran

## A command gets its variables, and not the whole environment
PASSWORD=secret run --allow-commands; has 'name: data'; lacks datasecret

## The old version runs with its own files, and with the libraries that git ignores
put .gitignore vendor/; put app/vendor/lib.sh true; sed -i '1i . vendor/lib.sh' app/print.sh; commit
old=$(mktemp -d); cp -r . "$old"
change --allow-commands; has 'no workload is affected'
sed -i s/NAME/other/ app/claim.in
change --allow-commands; has 'error lost-data'
run --from "$old" --allow-commands; has 'error lost-data'

## Random values are no change
echo 'echo "---"; echo "{apiVersion: v1, kind: Secret, metadata: {name: a}, stringData: {key: a$$}}"' >>app/print.sh; commit
change --allow-commands; has 'no workload is affected'

## A command that fails gives no verdict, and deletes nothing
commit
put app/print.sh 'echo broken >&2; exit 3'; change --allow-commands; has 'exit 4' 'it failed: broken'; lacks lost-data
put app/print.sh true; change --allow-commands; has 'exit 4' 'printed no manifests'
put app/print.sh 'echo "a: ["'; change --allow-commands; has 'exit 4' 'reading its output'
