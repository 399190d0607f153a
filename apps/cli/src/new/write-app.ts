import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { CommandError } from '@app/terminal';
import manifest from '../../../../package.json' with { type: 'json' };
import { requireValidName } from './valid-name.js';

const TEMPLATE = 'examples/new-app';
/** The name that `npm pack` gives the package. The template's package.json depends on this file. */
const TARBALL = `triptych-queue-triptych-${manifest.version}.tgz`;

export interface PackageSource {
  /** The directory of the running package or clone. */
  readonly root: string;
  readonly isClone: boolean;
}

/**
 * Writes a Nest project to a new directory below `parent`. Triptych is not in a registry, so the project gets its own copy of the
 * running package, and can be installed on any machine.
 * @returns the next steps for the user
 * @throws CommandError if the name is invalid, the directory exists, or a step fails; nothing is left behind in that case
 */
export function writeApp(name: string, parent: string, source: PackageSource): string {
  requireValidName(name, 'my-gateway');
  const project = path.join(parent, name);
  if (existsSync(project)) throw new CommandError(`${name} already exists: choose another name`);
  let isCreated = false;
  try {
    mkdirSync(project);
    isCreated = true;
    copyTemplate(path.join(source.root, TEMPLATE), project, name);
    pack(source, path.join(project, 'vendor'));
  } catch (cause) {
    if (isCreated) rmSync(project, { recursive: true });
    throw new CommandError(`could not write ${name}: ${(cause as Error).message.trim()}`, { cause });
  }
  return `Wrote ${name}. Install, test and run it:\n    cd ${name}\n    npm install\n    npm test\n    npm run dev`;
}

/**
 * Copies the template, and removes the leading underscore from file names. The underscore keeps npm, git and TypeScript from
 * applying those files to this repository.
 */
function copyTemplate(template: string, project: string, name: string): void {
  cpSync(template, project, { recursive: true });
  for (const file of readdirSync(project).filter((one) => one.startsWith('_')))
    renameSync(path.join(project, file), path.join(project, file.slice(1)));
  const unit = `deploy/${name}.service`;
  renameSync(path.join(project, 'deploy/new-app.service'), path.join(project, unit));
  for (const file of ['package.json', 'README.md', 'Containerfile', 'deploy/kubernetes.yaml', unit].map((one) =>
    path.join(project, one),
  ))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll('new-app', name).replace('triptych.tgz', TARBALL));
}

/**
 * Writes the package's tarball. An installed package is archived with tar, because it lacks the build scripts that `npm pack`
 * runs.
 */
function pack({ root, isClone }: PackageSource, destination: string): void {
  mkdirSync(destination);
  const folder = path.basename(root);
  const [command, ...args] = isClone
    ? ['npm', 'pack', '--loglevel=error', '--pack-destination', destination]
    : ['tar', '-czf', path.join(destination, TARBALL), '--exclude', `${folder}/node_modules`, '-C', '..', folder];
  execFileSync(command, args, { cwd: root, stdio: ['ignore', 'ignore', 'pipe'] });
}
