import { Argument, Command } from '@commander-js/extra-typings';
import { completionScript, SHELLS } from '../completion.js';
import type { Context } from '../context.js';

export const completion = ({ output }: Context) =>
  new Command('completion')
    .summary('print a shell completion script')
    .description(
      'Prints a completion script. To load it: `source <(triptych completion bash)`, or `triptych completion fish | source`.',
    )
    .addArgument(new Argument('<shell>', 'your shell').choices(SHELLS))
    .action((shell, _, command) => output.print(completionScript(command.parent!, shell)));
