// Judges the packets in a netfilter queue by the cluster's NetworkPolicies, with the controller of kube-network-policies.
//
// That project's own program runs only in a pod, because it takes no kubeconfig.
package main

import (
	"context"
	"flag"
	"log"
	"os/signal"
	"syscall"

	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/kube-network-policies/pkg/networkpolicy"
)

func main() {
	kubeconfig := flag.String("kubeconfig", "", "the file that leads to the API server")
	queue := flag.Int("queue", 0, "the number of the netfilter queue")
	flag.Parse()
	if err := run(*kubeconfig, *queue); err != nil {
		log.Fatal(err)
	}
}

func run(kubeconfig string, queue int) error {
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		return err
	}
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	factory := informers.NewSharedInformerFactory(client, 0)
	policies, core := factory.Networking().V1().NetworkPolicies(), factory.Core().V1()
	// No pod is on this node, so the controller's own rules queue nothing.
	settings := networkpolicy.Config{QueueID: queue, NodeName: "none", NFTableName: "ottla-network-policies"}
	controller, err := networkpolicy.NewController(client, policies, core.Namespaces(), core.Pods(), nil, nil, nil, nil, settings)
	if err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	factory.Start(ctx.Done())
	return controller.Run(ctx)
}
