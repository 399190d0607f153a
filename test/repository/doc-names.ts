/** Finds names in the docs that a user of the package does not have. Each check returns one line per finding. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import type { SourceFile } from './source-tree.js';

type Check = (page: SourceFile) => string[];

/** Names that belong to other products. */
const FOREIGN = [
  'AbortIncompleteMultipartUpload',
  'NoncurrentVersionExpiration',
  'ExpiredObjectDeleteMarker',
  'addSecurityRequirements',
  'mapOf',
  'userRating',
  'WishlistEntryBody_position',
  'MoveItem_position',
];
const FENCED = /^ *```[^]*?^ *```/gm;
const matches = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([whole, group]) => group ?? whole);

/** @param libraries the exported names of each import specifier */
export function unknownImports(
  page: SourceFile,
  packageName: string,
  libraries: ReadonlyMap<string, readonly string[]>,
): string[] {
  return [...page.text.matchAll(/import (?:type )?\{([^}]*)\} from '([^']+)'/g)]
    .filter(([, , specifier]) => specifier!.startsWith(packageName) || specifier!.startsWith('@app/'))
    .flatMap(([, names, specifier]) =>
      matches(names!, /(?:^|,)\s*(?:type )?(\w+)/g)
        .filter((name) => !libraries.get(specifier!)?.includes(name))
        .map((name) => `${page.path}: ${specifier} does not export ${name}`),
    );
}

/**
 * Checks identifiers in inline code, and environment variables. A name is reported if the sources lack it, or if they declare it
 * at the top level of a module but the package does not export it. Names that the page's own examples use are accepted.
 */
export function unknownNames(sources: readonly SourceFile[], exported: readonly string[]): Check {
  const text = sources.map((file) => file.text).join('\n');
  const known = new Set(matches(text, /\w+/g));
  const members = new Set(matches(text, /^ +(?:readonly |get |static |'\w+\.)*(\w+)['?]?[:(<]/gm));
  const declared = new Set(matches(text, /^export (?:async )?(?:const|function|class|interface|type) (\w+)/gm));
  const isPrivate = (name: string): boolean => declared.has(name) && !exported.includes(name) && !members.has(name);
  return (page) => {
    const inExamples = new Set(matches(matches(page.text, FENCED).join('\n'), /\w+/g));
    const inline = matches(page.text.replace(FENCED, ''), /`([^`\n]+)`/g);
    const names = inline.flatMap((code) => matches(code, /^([A-Za-z][a-z\d]+[A-Z]\w*|[a-z]+(?=\())(?:[(<.].*)?$/g));
    return [
      ...names.filter((name) => isPrivate(name) || !(known.has(name) || inExamples.has(name) || FOREIGN.includes(name))),
      ...matches(page.text, /\bTRIPTYCH_[A-Z\d_]*[A-Z\d]\b/g).filter((name) => !known.has(name)),
    ].map((name) => `${page.path}: ${name}`);
  };
}

/** Checks every `triptych ...` in inline code, or at the start of a line in a code block, against the command table. */
export function unknownCommands(program: CommandUnknownOpts): Check {
  return (page) =>
    matches(
      page.text.replaceAll('\\\n', ''),
      /(?:`|\$\(|<\(|^ *(?:\$ )?(?:[A-Z_]+=\S+ +)*)(?:npx )?triptych ([^`|#)\n]+)/gm,
    ).flatMap((line) => {
      const args = line.trim().split(/ +/);
      let command = program;
      for (const arg of args) {
        const next = command.commands.find((one) => one.name() === arg);
        if (next === undefined) break;
        command = next;
      }
      if (command === program && /^[a-z]/.test(args[0]!) && args[0] !== 'help') return [`${page.path}: triptych ${args[0]}`];
      if (command.name() === 'node') return [];
      // A flag may belong to the parent, or to the default subcommand.
      const flags = [command, command.parent ?? command, ...(command === program ? [] : command.commands)]
        .flatMap((one) => one.createHelp().visibleOptions(one))
        .map(({ long }) => long);
      return matches(line, /(?<=[ [])--[a-z-]+/g).flatMap((flag) =>
        flags.includes(flag) ? [] : [`${page.path}: triptych ${line}: ${flag}`],
      );
    });
}
