package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

const ownerFile = "cluster/apps.yaml"

// generate returns the files of a repository in which one Kustomization applies the directory `apps`.
func generate(seed uint64) map[string]string {
	random := rand.New(rand.NewPCG(seed, 0))
	// Some repositories have no settings at all, and some have most.
	share := float64(random.IntN(4)) / 4
	some := func(lines ...string) (text string) {
		for _, line := range lines {
			if random.Float64() < share {
				text += line + "\n"
			}
		}
		return text
	}
	variables := some("  postBuild: {substitute: {ZONE: east, EMPTY: ''}}")
	pod := func(name string) string {
		value := "plain"
		if variables != "" {
			values := []string{"${ZONE}", "${OTHER:=a}", "${ZONE:-b}", "${EMPTY:=c}", "${EMPTY}"}
			value = values[random.IntN(len(values))]
		}
		return fmt.Sprintf("apiVersion: v1\nkind: Pod\nmetadata:\n  name: '%s-%s-x'\n  namespace: shop\n"+
			"spec: {containers: [{name: a, image: 'web:1', envFrom: [{configMapRef: {name: %[1]s}}]}]}\n",
			name, value)
	}
	patch := func(field, value string) string {
		return fmt.Sprintf("patches: [{target: {kind: Pod}, patch: '- {op: add, path: /spec/%s, value: %s}'}]", field, value)
	}
	kustomization := func(name, resources string) string {
		return "resources: [" + resources + "]\n" + some(
			"namespace: "+name,
			"namePrefix: "+name+"-",
			"nameSuffix: -"+name,
			"images: [{name: web, newTag: "+name+"}]",
			"configMapGenerator: [{name: "+name+", namespace: shop, literals: [a=b]}]",
			patch("hostname", name),
		)
	}
	images := []string{"newTag: v3", "newName: example.com/web", "digest: 'sha256:" + strings.Repeat("a", 64) + "'"}
	files := map[string]string{
		"apps/top.yaml":                 pod("top"),
		"apps/notes.txt":                pod("notes"),
		"apps/team/deep/short.yml":      pod("short") + "---\n" + pod("second"),
		"apps/inner/inner.yaml":         pod("inner"),
		"apps/inner/unlisted.yaml":      pod("unlisted"),
		"apps/inner/kustomization.yaml": kustomization("inner", "inner.yaml, "+strings.TrimSpace(some("../../outside.yaml"))),
		"outside.yaml":                  pod("outside"),
		"part/kustomization.yaml":       "apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\n" + patch("subdomain", "part"),
		ownerFile: "apiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: apps}\nspec:\n" +
			"  path: ./apps\n  sourceRef: {kind: GitRepository, name: flux-system}\n" + variables + some(
			"  targetNamespace: prod",
			"  namePrefix: flux-",
			"  nameSuffix: -flux",
			"  images: [{name: web, "+images[random.IntN(len(images))]+"}]",
			"  components: [../part]",
			"  "+patch("hostname", "flux"),
		),
	}
	if random.IntN(2) == 0 {
		files["apps/kustomization.yaml"] = kustomization("top", "top.yaml, inner")
	}
	return files
}
