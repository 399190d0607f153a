/**
 * Concatenates the package's type declarations into one text, and loads two such texts into one TypeScript program. In the text,
 * each file begins with a line such as `// FILE store.d.cts`.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import ts from 'typescript';
import { ROOT } from '../repository/source-tree.js';

/** Returns the declarations in a tarball of the package, without comments. */
export function packedDeclarations(tarball: string): string {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-declarations-'));
  try {
    execFileSync('tar', ['-xzf', tarball, '-C', directory, 'package/dist/libraries']);
    return declarationsIn(path.join(directory, 'package/dist/libraries'));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** @param folder the output directory of scripts/libraries.mjs */
export function declarationsIn(folder: string): string {
  const printer = ts.createPrinter({ removeComments: true });
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.d\.cts$|^types\/.*\.d\.ts$/.test(name))
    .sort()
    .map((name) => {
      const file = ts.createSourceFile(name, readFileSync(path.join(folder, name), 'utf8'), ts.ScriptTarget.Latest);
      return `// FILE ${name}\n${printer.printFile(file).replaceAll('    ', ' ')}`;
    })
    .join('');
}

export interface LoadedDeclarations {
  readonly program: ts.Program;
  /** The entry points of each text, by name, such as `nest/testing`. */
  readonly entryPoints: readonly ReadonlyMap<string, ts.SourceFile>[];
}

/** The virtual files are located in the repository, so that all texts share the types of its dependencies. */
const VIRTUAL = path.join(ROOT, 'declarations');

export function loadDeclarations(texts: readonly string[], overrides: ts.CompilerOptions = {}): LoadedDeclarations {
  const versions = texts.map((text, at) =>
    text
      .split(/^\/\/ FILE /m)
      .slice(1)
      .map((part) => {
        const name = part.slice(0, part.indexOf('\n'));
        return { name, file: path.join(VIRTUAL, String(at), name), text: part.slice(name.length) };
      }),
  );
  const files = new Map(versions.flat().map(({ file, text }) => [file, text]));
  const options: ts.CompilerOptions = {
    strict: true,
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.Preserve,
    lib: ['lib.es2024.d.ts'],
    types: ['node'],
    ...overrides,
  };
  const program = ts.createProgram([...files.keys()], options, {
    ...ts.createCompilerHost(options),
    getCurrentDirectory: () => ROOT,
    directoryExists: (name) => name.startsWith(VIRTUAL) || ts.sys.directoryExists(name),
    fileExists: (name) => files.has(name) || ts.sys.fileExists(name),
    getSourceFile: (name, target) => ts.createSourceFile(name, files.get(name) ?? readFileSync(name, 'utf8'), target),
  });
  const entryPoints = versions.map(
    (version) =>
      new Map(
        version
          .filter(({ name }) => name.endsWith('.d.cts'))
          .map(({ name, file }) => [name.slice(0, -'.d.cts'.length), program.getSourceFile(file)!]),
      ),
  );
  return { program, entryPoints };
}
