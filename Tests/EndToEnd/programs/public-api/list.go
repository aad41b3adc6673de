// Prints the exported declarations of the packages in the given folders, one on each line.
package main

import (
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"go/types"
	"log"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	for _, folder := range os.Args[1:] {
		parsed, err := parse(folder)
		if err != nil {
			log.Fatal(err)
		}
		printValues(parsed.Name, append(parsed.Consts, parsed.Vars...))
		printFunctions(parsed.Name, parsed.Funcs)
		for _, declared := range parsed.Types {
			owner := parsed.Name + "." + declared.Name
			printType(owner, declared.Decl.Specs[0].(*ast.TypeSpec))
			printValues(owner, append(declared.Consts, declared.Vars...))
			printFunctions(owner, append(declared.Funcs, declared.Methods...))
		}
	}
}

// parse reads the files for all systems, so that the result is the same on each.
func parse(folder string) (*doc.Package, error) {
	paths, err := filepath.Glob(filepath.Join(folder, "*.go"))
	if err != nil {
		return nil, err
	}
	positions, files := token.NewFileSet(), make([]*ast.File, len(paths))
	for index, path := range paths {
		if files[index], err = parser.ParseFile(positions, path, nil, 0); err != nil {
			return nil, err
		}
	}
	return doc.NewFromFiles(positions, files, folder)
}

func printValues(owner string, groups []*doc.Value) {
	for _, group := range groups {
		for _, spec := range group.Decl.Specs {
			value := spec.(*ast.ValueSpec)
			for index, name := range value.Names {
				line := fmt.Sprint(owner, ": ", group.Decl.Tok, " ", name)
				if value.Type != nil {
					line += " " + types.ExprString(value.Type)
				}
				if index < len(value.Values) {
					line += " = " + types.ExprString(value.Values[index])
				}
				fmt.Println(line)
			}
		}
	}
}

func printFunctions(owner string, functions []*doc.Func) {
	for _, function := range functions {
		name, signature := function.Name, function.Decl.Type
		if function.Recv != "" {
			name = "(" + function.Recv + ") " + name
		}
		rest := strings.TrimPrefix(types.ExprString(signature), "func")
		fmt.Printf("%s: func %s%s%s\n", owner, name, typeParameters(signature.TypeParams), rest)
	}
}

func printType(name string, spec *ast.TypeSpec) {
	kind, members := types.ExprString(spec.Type), &ast.FieldList{}
	switch composite := spec.Type.(type) {
	case *ast.StructType:
		kind, members = "struct", composite.Fields
	case *ast.InterfaceType:
		kind, members = "interface", composite.Methods
	}
	if spec.Assign.IsValid() {
		kind = "= " + kind
	}
	fmt.Printf("%s: type%s %s\n", name, typeParameters(spec.TypeParams), kind)
	for _, member := range members.List {
		if len(member.Names) == 0 {
			fmt.Printf("%s: embeds %s\n", name, types.ExprString(member.Type))
		}
		for _, memberName := range member.Names {
			fmt.Printf("%s: %s %s\n", name, memberName, types.ExprString(member.Type))
		}
	}
}

func typeParameters(list *ast.FieldList) string {
	if list == nil {
		return ""
	}
	var parameters []string
	for _, field := range list.List {
		for _, name := range field.Names {
			parameters = append(parameters, name.Name+" "+types.ExprString(field.Type))
		}
	}
	return "[" + strings.Join(parameters, ", ") + "]"
}
