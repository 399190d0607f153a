# With Yarn: a local cluster needs a node_modules folder.
nodeLinker: node-modules
