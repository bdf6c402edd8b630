package main

import (
	"context"
	"log"
	"path/filepath"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/cmd/protoc-gen-go/internal_gengo"
	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/pluginpb"
)

// compile reads the public protos as protoc would. Their go_package is paycore/v1, which is a package of this module.
func compile() *protogen.Plugin {
	request := &pluginpb.CodeGeneratorRequest{Parameter: new("module=paycore")}
	for _, path := range must(filepath.Glob(protos + "/paycore/v1/*.proto")) {
		request.FileToGenerate = append(request.FileToGenerate, "paycore/v1/"+filepath.Base(path))
	}
	compiler := protocompile.Compiler{
		Resolver:       protocompile.WithStandardImports(&protocompile.SourceResolver{ImportPaths: []string{protos}}),
		SourceInfoMode: protocompile.SourceInfoStandard,
	}
	added := map[string]bool{}
	var add func(protoreflect.FileDescriptor)
	add = func(file protoreflect.FileDescriptor) {
		if added[file.Path()] {
			return
		}
		added[file.Path()] = true
		for index := range file.Imports().Len() {
			add(file.Imports().Get(index).FileDescriptor)
		}
		request.ProtoFile = append(request.ProtoFile, protodesc.ToFileDescriptorProto(file))
	}
	for _, file := range must(compiler.Compile(context.Background(), request.FileToGenerate...)) {
		add(file)
	}
	// A plugin gets its request as bytes.
	if err := proto.Unmarshal(must(proto.MarshalOptions{Deterministic: true}.Marshal(request)), request); err != nil {
		log.Fatal(err)
	}
	return must(protogen.Options{}.New(request))
}

// messages runs protoc-gen-go. The client takes the place of gRPC's stubs, so those are not generated.
func messages(api *protogen.Plugin) map[string][]byte {
	for _, file := range api.Files {
		if file.Generate {
			internal_gengo.GenerateFile(api, file)
		}
	}
	response := api.Response()
	if response.Error != nil {
		log.Fatal(response.GetError())
	}
	files := map[string][]byte{}
	for _, file := range response.File {
		files[file.GetName()] = []byte(file.GetContent())
	}
	return files
}
