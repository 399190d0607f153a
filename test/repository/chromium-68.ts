/**
 * Whether code runs in Chromium 68, which many TVs have and which is never updated there. It knows ES2018, so TypeScript has nothing to
 * rewrite in such code, and all methods are in the types of ES2018.
 */
import ts from 'typescript';

/** Whether there is no newer syntax, such as `a?.b`. */
export function isEs2018(code: string): boolean {
  const [old, latest] = [ts.ScriptTarget.ES2018, ts.ScriptTarget.ESNext].map(
    (target) =>
      ts.transpileModule(code, { compilerOptions: { target, module: ts.ModuleKind.ESNext, useDefineForClassFields: true } })
        .outputText,
  );
  return old === latest;
}

/**
 * Compiles files with the types of ES2018 alone: none of browsers, and none of Node.
 * @param extra the text of one more file, by its path   @param lib other types to compile with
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

/** The names in a script that ES2018 does not know: globals of the platform. */
export function platformGlobals(code: string): string[] {
  const errors = errorsInEs2018([], { '/script.mjs': code });
  return [...new Set(errors.flatMap((error) => /Cannot find name '(\w+)'/.exec(error)?.[1] ?? []))].sort();
}
