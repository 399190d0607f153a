import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command } from '@commander-js/extra-typings';
import type { Context } from '../context.js';
import { writeEndpoint } from '../new/write-endpoint.js';

export function generate({ build, output }: Context): Command {
  const endpoint = new Command('endpoint')
    .summary('write an endpoint and its test')
    .description('Writes a gateway endpoint and a passing marble test, and prints how to test and serve it.')
    .argument('<name>', 'the last segment of the route: lowercase letters, digits and hyphens, as in top-films')
    .action((name) => {
      const clone = path.dirname(build);
      const isClone = existsSync(path.join(clone, 'apps/gateway/src'));
      output.print(writeEndpoint(name, { root: isClone ? clone : process.cwd(), isClone }));
    });
  return new Command('new').summary('generate code').description('Generates code for you to edit.').addCommand(endpoint);
}
