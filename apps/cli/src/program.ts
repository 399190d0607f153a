/** Parses a command line, runs its command, and maps the outcome to an exit code. */
import { Command, CommanderError, type CommandUnknownOpts } from '@commander-js/extra-typings';
import { CommandError, UsageError } from '@app/terminal';
import manifest from '../../../package.json' with { type: 'json' };
import { COMMANDS } from './commands.js';
import type { Context } from './context.js';

export function programOf(context: Context): CommandUnknownOpts {
  const program = new Command('triptych')
    .description('Runs and operates Triptych, a favorites queue that survives the loss of an availability zone.')
    .version(manifest.version, '-v, --version', 'print the version')
    .commandsGroup('Help:')
    .helpCommand('help [command]', 'show the help of a command')
    .addHelpText('after', '\nRun `triptych COMMAND --help` for the options of a command.')
    .enablePositionalOptions();
  for (const [heading, commands] of Object.entries(COMMANDS)) {
    for (const command of commands) program.addCommand(command(context).helpGroup(`${heading}:`));
  }
  configure(program, context);
  return program;
}

function configure(command: CommandUnknownOpts, context: Context): void {
  const { print, warn } = context.output;
  command
    .helpOption('-h, --help', 'show this help')
    .exitOverride()
    .configureOutput({
      writeOut: (text) => print(text.trimEnd()),
      writeErr: (text) => warn(text.trimEnd()),
      outputError: (text, write) => write(text.replace(/^error:/, 'triptych:').replace('command-argument value ', '')),
    });
  // Commander reports a missing option before a mistyped one, so `backup --too DIR` would only report that --to is missing.
  // Required options are therefore checked here, after parsing.
  for (const option of command.options.filter(({ mandatory }) => mandatory)) {
    option.makeOptionMandatory(false).description += ' (required)';
    command.hook('preAction', () => {
      if (command.getOptionValue(option.attributeName()) === undefined) throw new UsageError(`${option.flags} is required`);
    });
  }
  // Commander passes a mistyped subcommand to the default one, which would only report too many arguments.
  command.hook('preSubcommand', ({ args: [first] }, chosen) => {
    if (first !== undefined && first !== chosen.name() && !first.startsWith('-') && chosen.registeredArguments.length === 0)
      (command as unknown as { unknownCommand(): never }).unknownCommand();
  });
  for (const subcommand of command.commands) configure(subcommand, context);
}

/**
 * @returns 0 on success, 1 if the command failed, and 2 if its arguments or settings are invalid
 * @throws any error that is not a CommandError, because it is a bug and needs its stack trace
 */
export async function runCommand(args: readonly string[], ports: Omit<Context, 'exitCode'>): Promise<number> {
  const context: Context = { ...ports, exitCode: 0 };
  try {
    // Commander's own help command ignores subcommands, and does not name an unknown command.
    const isHelp = args[0] === 'help' && args.length > 1;
    const program = programOf(context);
    const isKnown = program.commands.some((command) => command.name() === args[1]);
    await program.parseAsync(isHelp ? [...args.slice(1), ...(isKnown ? ['--help'] : [])] : args, { from: 'user' });
    return context.exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof CommandError)) throw error;
    context.output.warn(`triptych: ${error.message}`);
    return error instanceof UsageError ? 2 : 1;
  }
}
