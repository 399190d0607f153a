/** Writes the type declarations of the device client next to its bundle, where `import './client.js'` finds them. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { root } from './setup.mjs';

/** @param {string} outputPath the folder of client.js  @throws Error if they cannot be written */
export function writeClientTypes(outputPath) {
  const source = path.join(root, 'libs/client/src');
  const program = ts.createProgram([path.join(source, 'index.ts'), path.join(source, 'offline/index.ts')], {
    lib: ['lib.es2018.d.ts'],
    types: [],
    target: ts.ScriptTarget.ES2018,
    module: ts.ModuleKind.NodeNext,
    strict: true,
    declaration: true,
    emitDeclarationOnly: true,
    rootDir: source,
    outDir: path.join(outputPath, 'types'),
  });
  const { emitSkipped, diagnostics } = program.emit();
  if (emitSkipped || diagnostics.length > 0) throw new Error(ts.formatDiagnostics(diagnostics, ts.createCompilerHost({})));
  writeFileSync(path.join(outputPath, 'client.d.ts'), "export * from './types/index.js';\n");
  writeFileSync(path.join(outputPath, 'offline.d.ts'), "export * from './types/offline/index.js';\n");
}
