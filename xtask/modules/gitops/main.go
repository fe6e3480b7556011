// Judges the health of resources as Flux and Argo CD do. It reads one resource as JSON from each line of its input, and prints
// three verdicts: of kstatus, of Argo CD's own check, and of the check in a ConfigMap. A check that does not exist gives "-".
//
// Argo CD's packages would link most of Kubernetes, so only its Lua files are used, with the interpreter that it uses.
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path"

	"github.com/fluxcd/cli-utils/pkg/kstatus/status"
	lua "github.com/yuin/gopher-lua"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func main() {
	argo := flag.String("argo-cd", "", "the folder with the sources of Argo CD")
	customizations := flag.String("customizations", "", "the value of resource.customizations in argocd-cm")
	flag.Parse()
	var custom map[string]map[string]string
	check(yaml.Unmarshal([]byte(*customizations), &custom))
	lines := bufio.NewScanner(os.Stdin)
	lines.Buffer(nil, 1<<21)
	for lines.Scan() {
		var resource unstructured.Unstructured
		check(resource.UnmarshalJSON(lines.Bytes()))
		result, err := status.Compute(&resource)
		check(err)
		kind := resource.GroupVersionKind()
		builtIn, err := os.ReadFile(path.Join(*argo, "resource_customizations", kind.Group, kind.Kind, "health.lua"))
		if !errors.Is(err, fs.ErrNotExist) {
			check(err)
		}
		fmt.Println(result.Status, judge(&resource, string(builtIn)), judge(&resource, custom[kind.Group+"/*"]["health.lua"]))
	}
	check(lines.Err())
}

// judge runs a health check with only the libraries that Argo CD gives to the scripts of users.
func judge(resource *unstructured.Unstructured, script string) string {
	if script == "" {
		return "-"
	}
	// Argo CD runs no script for a resource that is being deleted.
	if resource.GetDeletionTimestamp() != nil {
		return "Progressing"
	}
	state := lua.NewState(lua.Options{SkipOpenLibs: true})
	defer state.Close()
	lua.OpenBase(state)
	lua.OpenTable(state)
	state.SetGlobal("obj", convert(state, resource.Object))
	check(state.DoString(script))
	return state.GetField(state.Get(-1), "status").String()
}

func convert(state *lua.LState, value any) lua.LValue {
	table := state.NewTable()
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			table.RawSetString(name, convert(state, field))
		}
	case []any:
		for _, element := range value {
			table.Append(convert(state, element))
		}
	case string:
		return lua.LString(value)
	case bool:
		return lua.LBool(value)
	case int64:
		return lua.LNumber(value)
	case float64:
		return lua.LNumber(value)
	default:
		return lua.LNil
	}
	return table
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
