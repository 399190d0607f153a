/** Imports a module that may use any TypeScript feature. Node itself only strips types, which rules out enums and decorators. */

/**
 * jiti miscompiles decorated fields, because it lacks Babel's plugin for class properties. This Babel plugin runs first, and
 * replaces the decorators of a field with the calls that TypeScript would emit.
 */
const decorateFields = ({ types, template }: any): object => ({
  pre: (file: any): void =>
    file.path.traverse({
      ClassProperty(field: any): void {
        const { decorators, key, computed, static: isStatic } = field.node;
        if (!decorators?.length) return;
        const name = computed || !types.isIdentifier(key) ? key : types.stringLiteral(key.name);
        const call = template.statement(`DECORATOR(${isStatic ? 'this' : 'this.prototype'}, NAME);`);
        const calls = decorators.map(({ expression }: any) => call({ DECORATOR: expression, NAME: name }));
        field.node.decorators = null;
        field.insertAfter(types.staticBlock(calls.toReversed()));
      },
    }),
});

/**
 * Returns the exports of an ES module or a CommonJS module. Line numbers in stack traces are those of the source.
 * @param file an absolute path
 */
export async function importTypeScript(file: string): Promise<object> {
  const { createJiti } = await import('jiti');
  // Without a node_modules directory, jiti would cache executable code in the temporary directory, where other users can write.
  const jiti = createJiti(file, { fsCache: false, transformOptions: { babel: { plugins: [decorateFields] } } });
  const exported = await jiti.import<{ readonly 'module.exports'?: object }>(file);
  return exported['module.exports'] ?? exported;
}
