import { existsSync } from 'node:fs';
import path from 'node:path';
import { Command } from '@commander-js/extra-typings';
import type { Context } from '../context.js';
import { writeApp } from '../new/write-app.js';
import { writeEndpoint } from '../new/write-endpoint.js';

export function generate({ build, output }: Context): Command {
  const root = path.dirname(build);
  const isClone = existsSync(path.join(root, 'apps/gateway/src'));
  const app = new Command('app')
    .summary('write a Nest project that extends the gateway')
    .description(
      'Writes a Nest project with an HTTP service, a per-user list, a controller and their tests, and prints how to run it.',
    )
    .argument('<name>', 'the directory to create: lowercase letters, digits and hyphens, as in my-gateway')
    .action((name) => output.print(writeApp(name, process.cwd(), { root, isClone })));
  const endpoint = new Command('endpoint')
    .summary('write an endpoint and its test')
    .description('Writes a gateway endpoint and a passing marble test, and prints how to test and serve it.')
    .argument('<name>', 'the last segment of the route: lowercase letters, digits and hyphens, as in top-films')
    .action((name) => output.print(writeEndpoint(name, { root: isClone ? root : process.cwd(), isClone })));
  return new Command('new')
    .summary('generate code')
    .description('Generates code for you to edit.')
    .addCommand(app)
    .addCommand(endpoint);
}
