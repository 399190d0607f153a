/**
 * Checks that code runs in Chromium 68, which many TVs ship and never update. It supports ES2018, so compatible code is unchanged
 * by compiling it to ES2018, and type-checks against the ES2018 library.
 */
import ts from 'typescript';

/** Returns whether the code is free of newer syntax, such as `a?.b`. */
export function isEs2018(code: string): boolean {
  const [old, latest] = [ts.ScriptTarget.ES2018, ts.ScriptTarget.ESNext].map(
    (target) =>
      ts.transpileModule(code, { compilerOptions: { target, module: ts.ModuleKind.ESNext, useDefineForClassFields: true } })
        .outputText,
  );
  return old === latest;
}

/**
 * Type-checks files against the ES2018 library alone, without browser or Node types.
 * @param extra the contents of additional files, by path
 * @param lib type libraries to use instead
 * @returns the errors as `file.ts: message`
 */
export function errorsInEs2018(
  files: readonly string[],
  extra: Readonly<Record<string, string>> = {},
  lib = ['lib.es2018.d.ts'],
): string[] {
  const options: ts.CompilerOptions = {
    lib,
    types: [],
    target: ts.ScriptTarget.ES2018,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
    strict: true,
    noUncheckedIndexedAccess: true,
    allowJs: true,
    checkJs: true,
    skipDefaultLibCheck: true,
    noEmit: true,
  };
  const host = ts.createCompilerHost(options);
  const onDisk = { ...host };
  host.fileExists = (path) => path in extra || onDisk.fileExists(path);
  host.readFile = (path) => extra[path] ?? onDisk.readFile(path);
  host.getSourceFile = (path, target) =>
    path in extra ? ts.createSourceFile(path, extra[path]!, target) : onDisk.getSourceFile(path, target);
  const program = ts.createProgram([...files, ...Object.keys(extra)], options, host);
  return ts.getPreEmitDiagnostics(program).map(({ file, messageText }) => {
    return `${file?.fileName.split('/').at(-1)}: ${ts.flattenDiagnosticMessageText(messageText, ' ')}`;
  });
}

/** Returns the globals that a script uses and ES2018 does not define, which the platform must provide. */
export function platformGlobals(code: string): string[] {
  const errors = errorsInEs2018([], { '/script.mjs': code });
  return [...new Set(errors.flatMap((error) => /Cannot find name '(\w+)'/.exec(error)?.[1] ?? []))].sort();
}
