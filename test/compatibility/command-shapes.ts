/** Reduces the command tree to what the manual shows, and compares two such trees. */
import type { CommandUnknownOpts } from '@commander-js/extra-typings';

/** An argument or a flag. */
export interface InputShape {
  readonly value: 'none' | 'optional' | 'one' | 'many';
  readonly isRequired?: true;
  /** Absent if the parser accepts any value. */
  readonly choices?: readonly string[];
}

/** Keyed by command, such as `triptych members add`, and then by input, such as `argument 1`, `--data` or `-h`. */
export type CommandShapes = Readonly<Record<string, Readonly<Record<string, InputShape>>>>;

export function commandShapes(command: CommandUnknownOpts, name: string = command.name()): CommandShapes {
  const shapeOf = (value: InputShape['value'], isRequired: boolean, choices: readonly string[] | undefined): InputShape => ({
    value,
    ...(isRequired && { isRequired }),
    ...(choices && { choices }),
  });
  const inputs: Record<string, InputShape> = {};
  for (const [at, { variadic, required, argChoices }] of command.registeredArguments.entries())
    inputs[`argument ${at + 1}`] = shapeOf(variadic ? 'many' : 'one', required, argChoices);
  for (const option of command.createHelp().visibleOptions(command)) {
    const value = option.variadic ? 'many' : option.required ? 'one' : option.optional ? 'optional' : 'none';
    // The program checks required options itself, and marks them in their description.
    const shape = shapeOf(value, option.mandatory || option.description.endsWith('(required)'), option.argChoices);
    for (const flag of [option.long, option.short]) if (flag !== undefined) inputs[flag] = shape;
  }
  const children = command.commands.flatMap((child) =>
    [child.name(), ...child.aliases()].flatMap((spelling) => Object.entries(commandShapes(child, `${name} ${spelling}`))),
  );
  return { [name]: inputs, ...Object.fromEntries(children) };
}

/** Returns one line for each change that could break a script written against `released`. */
export function brokenCommands(released: CommandShapes, today: CommandShapes): string[] {
  return Object.entries(released).flatMap(([command, inputs]) => {
    const now = today[command];
    if (now === undefined) return [`${command}: is gone`];
    return [
      ...Object.entries(inputs).flatMap(([input, before]) => brokenInput(input, before, now[input])),
      ...Object.keys(now).flatMap((input) =>
        now[input]!.isRequired && !inputs[input]?.isRequired ? [`now requires ${input}`] : [],
      ),
    ].map((change) => `${command}: ${change}`);
  });
}

function brokenInput(input: string, before: InputShape, now: InputShape | undefined): string[] {
  if (now === undefined) return [`no longer takes ${input}`];
  // A flag that takes more values than before would consume the arguments that follow it.
  const isWidenedArgument = !input.startsWith('-') && now.value === 'many';
  if (now.value !== before.value && !isWidenedArgument)
    return [`the value of ${input} changed from ${before.value} to ${now.value}`];
  const { choices } = now;
  if (choices === undefined) return [];
  if (before.choices === undefined) return [`${input} now takes only ${choices.join(', ')}`];
  return before.choices.filter((choice) => !choices.includes(choice)).map((choice) => `${input} no longer takes ${choice}`);
}
