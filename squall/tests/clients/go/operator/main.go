// A typical controller-runtime operator. It uses leader election, gives each Website a Deployment and a finalizer, and
// reports the observed generation. `squall/tests/clients/tests/go_operator.rs` runs it.
//
// Arguments enable classic bugs that `squall explore` must find: `drops-errors` never retries a failed reconcile, and
// `outlives-its-lease` keeps reconciling after losing leadership. The argument `webhook-port=PORT` enables a webhook
// that gives a new Website one replica.
package main

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log/zap"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/webhook"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

const finalizer = "go.example.com/website"

var website = schema.GroupVersionKind{Group: "go.example.com", Version: "v1", Kind: "Website"}

type reconciler struct {
	client.Client
}

func hasBug(bug string) bool {
	return slices.Contains(os.Args[1:], bug)
}

func (r *reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	result, err := r.reconcile(ctx, request)
	if hasBug("drops-errors") {
		return result, nil
	}
	return result, err
}

func (r *reconciler) reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	site := &unstructured.Unstructured{}
	site.SetGroupVersionKind(website)
	if err := r.Get(ctx, request.NamespacedName, site); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !site.GetDeletionTimestamp().IsZero() {
		if controllerutil.RemoveFinalizer(site, finalizer) {
			return ctrl.Result{}, r.Update(ctx, site)
		}
		return ctrl.Result{}, nil
	}
	if controllerutil.AddFinalizer(site, finalizer) {
		if err := r.Update(ctx, site); err != nil {
			return ctrl.Result{}, err
		}
	}
	if err := r.deploy(ctx, site); err != nil {
		return ctrl.Result{}, err
	}
	before := client.MergeFrom(site.DeepCopy())
	if err := unstructured.SetNestedField(site.Object, site.GetGeneration(), "status", "observedGeneration"); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{}, r.Status().Patch(ctx, site, before)
}

func (r *reconciler) deploy(ctx context.Context, site *unstructured.Unstructured) error {
	count, _, err := unstructured.NestedInt64(site.Object, "spec", "replicas")
	if err != nil {
		return err
	}
	replicas := int32(count)
	deployment := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: site.GetName(), Namespace: site.GetNamespace()}}
	_, err = controllerutil.CreateOrUpdate(ctx, r.Client, deployment, func() error {
		labels := map[string]string{"website": site.GetName()}
		deployment.Spec.Replicas = &replicas
		deployment.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
		deployment.Spec.Template.Labels = labels
		if len(deployment.Spec.Template.Spec.Containers) == 0 {
			deployment.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web", Image: "nginx"}}
		}
		return controllerutil.SetControllerReference(site, deployment, r.Scheme())
	})
	return err
}

func newManager(isElected bool) (ctrl.Manager, error) {
	return ctrl.NewManager(ctrl.GetConfigOrDie(), ctrl.Options{
		LeaderElection:          isElected,
		LeaderElectionID:        "website-operator",
		LeaderElectionNamespace: "default",
		Metrics:                 server.Options{BindAddress: "0"},
	})
}

func setReplicas(context.Context, admission.Request) admission.Response {
	return admission.Patched("", webhook.JSONPatchOp{Operation: "add", Path: "/spec/replicas", Value: 1})
}

func addWebhook(manager ctrl.Manager) error {
	for _, argument := range os.Args[1:] {
		if text, found := strings.CutPrefix(argument, "webhook-port="); found {
			port, err := strconv.Atoi(text)
			if err != nil {
				return err
			}
			hooks := webhook.NewServer(webhook.Options{Host: "127.0.0.1", Port: port})
			hooks.Register("/default", &webhook.Admission{Handler: admission.HandlerFunc(setReplicas)})
			return manager.Add(hooks)
		}
	}
	return nil
}

func run() error {
	ctrl.SetLogger(zap.New())
	manager, err := newManager(true)
	if err == nil && hasBug("outlives-its-lease") {
		elected := manager
		go func() { ctrl.Log.Error(elected.Start(context.Background()), "leader election lost") }()
		<-elected.Elected()
		manager, err = newManager(false)
	}
	if err != nil {
		return err
	}
	site := &unstructured.Unstructured{}
	site.SetGroupVersionKind(website)
	builder := ctrl.NewControllerManagedBy(manager).Named("website").For(site).Owns(&appsv1.Deployment{})
	if err := builder.Complete(&reconciler{manager.GetClient()}); err != nil {
		return err
	}
	if err := addWebhook(manager); err != nil {
		return err
	}
	return manager.Start(ctrl.SetupSignalHandler())
}

func main() {
	if err := run(); err != nil {
		ctrl.Log.Error(err, "the operator exited")
		os.Exit(1)
	}
}
