/**
 * Generates shell completion from the command table. The scripts are static, because starting the command line for every press of
 * Tab would take half a second.
 */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';
import { visibleCommands } from './command-tree.js';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;

export function completionScript(program: CommandUnknownOpts, shell: (typeof SHELLS)[number]): string {
  const commands = visibleCommands(program).map(({ name, command }) => ({ name, words: wordsAfter(command) }));
  if (shell === 'fish') return fishScript(commands);
  return `${shell === 'zsh' ? 'autoload -U +X bashcompinit && bashcompinit\n' : ''}${bashScript(commands)}`;
}

interface Completed {
  /** For example `triptych members add`. */
  readonly name: string;
  /** The subcommands, argument choices and flags that may follow. */
  readonly words: readonly string[];
}

function wordsAfter(command: CommandUnknownOpts): string[] {
  const help = command.createHelp();
  return [
    ...help.visibleCommands(command).map((subcommand) => subcommand.name()),
    ...command.registeredArguments.flatMap(({ argChoices }) => argChoices ?? []),
    ...help.visibleOptions(command).flatMap(({ long }) => long ?? []),
  ];
}

const bashScript = (commands: readonly Completed[]): string => `_triptych() {
  local command=triptych word words current="\${COMP_WORDS[COMP_CWORD]}"
  for word in "\${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}"; do
    case "$command $word" in ${commands.map(({ name }) => `'${name}'`).join('|')}) command="$command $word" ;; esac
  done
  case "$command" in
${commands.map(({ name, words }) => `    '${name}') words='${words.join(' ')}' ;;`).join('\n')}
  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
  # Offer file names instead of flags until a dash is typed.
  if [[ "$current" != -* && "\${COMPREPLY[*]}" == -* ]]; then COMPREPLY=(); fi
}
complete -o default -F _triptych triptych`;

const fishScript = (commands: readonly Completed[]): string => `function __triptych_is
  set -l command triptych
  for word in (commandline -opc)[2..]
    contains -- "$command $word" ${commands.map(({ name }) => `'${name}'`).join(' ')}; and set command "$command $word"
  end
  test "$command" = "$argv[1]"
end
${commands.map(({ name, words }) => `complete -c triptych -n '__triptych_is "${name}"' -a '${words.join(' ')}'`).join('\n')}`;
