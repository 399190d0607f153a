/** Renders docs/reference/cli.md from the command table. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { visibleCommands } from '../command-tree.js';

const INTRODUCTION = `# Command line

<!-- Generated from apps/cli/src/commands by \`npm run docs\`. Do not edit. -->

A clone and an installed package have the same commands. Run them as \`npx triptych COMMAND\`, or as \`triptych COMMAND\` after
\`npm install --global\` or \`npm link\`. Every command accepts \`-h\` and \`--help\`.

## Choosing a cluster

Pass \`--context NAME\` for a cluster that you operate from this machine, or \`--data DIR\` for a local cluster or on a host. Without
either option, a command [chooses its cluster](../operate/operators.md#how-a-command-chooses-its-cluster) from the environment.

## Output and exit codes

Results go to standard output. Errors and progress go to standard error. Progress is a bar with an estimate on a terminal, and
a plain line every 5 seconds elsewhere.

| Code | Meaning |
|---|---|
| 0 | The command succeeded. |
| 1 | The command failed, did less than it was asked, or has a negative verdict. This includes a request that the cluster rejected. |
| 2 | The command did not run, because an argument or an environment variable is invalid. A drill also exits with 2 if it could not be carried out. |

A [drill](../drill/index.md) has two more exit codes: 3 if it measured too little for a verdict, and 130 if it was interrupted.
`;

export function referencePage(program: CommandUnknownOpts): string {
  const [, ...commands] = visibleCommands(program);
  const topLevel = commands.filter(({ command }) => command.parent === program);
  const index = topLevel.map(({ name, command }) => [`[\`${name}\`](#${name.replaceAll(' ', '-')})`, command.summary()]);
  return [
    INTRODUCTION,
    '## Commands\n',
    table('Command', index),
    ...commands.flatMap(({ name, command }) => section(name, command)),
  ].join('\n');
}

function section(name: string, command: CommandUnknownOpts): string[] {
  const help = command.createHelp();
  const rows = [
    ...help.visibleArguments(command).map((one) => [`\`${help.argumentTerm(one)}\``, help.argumentDescription(one)]),
    ...help
      .visibleOptions(command)
      .flatMap((one) => (one.long === '--help' ? [] : [[`\`${one.flags}\``, help.optionDescription(one)]])),
  ];
  const heading = `${name.split(' ').length > 2 ? '###' : '##'} ${name}`;
  const text = `${heading}\n\n    ${help.commandUsage(command)}\n\n${command.description() || command.summary()}\n`;
  return rows.length === 0 ? [text] : [text, table('Argument or option', rows)];
}

const table = (subject: string, rows: readonly (readonly string[])[]): string =>
  `| ${subject} | Description |\n|---|---|\n${rows.map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |\n`).join('')}`;
