import type { CommandUnknownOpts } from '@commander-js/extra-typings';

export interface NamedCommand {
  /** The full name, for example `triptych members add`. */
  readonly name: string;
  readonly command: CommandUnknownOpts;
}

/** Returns the command and all commands below it that the help lists, each parent before its children. */
export function visibleCommands(command: CommandUnknownOpts, name: string = command.name()): NamedCommand[] {
  const visible = command.createHelp().visibleCommands(command);
  const children = command.commands.filter((child) => visible.includes(child));
  return [{ name, command }, ...children.flatMap((child) => visibleCommands(child, `${name} ${child.name()}`))];
}
