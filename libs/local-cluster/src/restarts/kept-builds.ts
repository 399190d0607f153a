/**
 * Keeps copies of builds in the data directory, so that rebuilding or switching branches does not change what a restarted process
 * runs. Hard links would not work, because `nest build` overwrites the files in dist/ in place.
 *
 *     builds/<release>/build.json
 *     builds/<release>/apps/         the programs of a cluster
 *     builds/<release>/package.json  marks them as ES modules
 *     builds/<release>/node_modules  a link to the packages of the clone or project that the build came from
 */
import fs from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { releaseIn } from '@app/runtime';
import { isSystemFile } from '@app/contracts';
import type { BuildsRecord, ClusterRecord } from '@app/cluster-admin';
import { buildsAtStart } from './upgrade.js';
import { CommandError } from '@app/terminal';
import { type Entries, entriesIn } from '../supervisor/entries.js';
import { requireNodeModules } from '../require-node-modules.js';

const { cassandra: CASSANDRA, ...OWN_PROGRAMS } = entriesIn('apps');
const PROGRAMS = Object.values(OWN_PROGRAMS);
/** Store nodes run scheduled backups with these bundles. */
const BACKUP_PROGRAMS = ['apps/cli/main.js', 'apps/cluster/sdk-bucket.js'];
/** The API documentation pages, the tracing bundle and further programs. Builds of earlier releases may lack them. */
const OPTIONAL_PARTS = ['apps/gateway/docs', 'apps/tracing', path.dirname(CASSANDRA), ...BACKUP_PROGRAMS];

export class KeptBuilds {
  record: BuildsRecord;
  /** The release that the cluster was started with, which the supervisor itself runs. */
  readonly ownRelease: string;

  /**
   * Copies `build` into `directory`. `previous` describes the cluster's last run.
   * @throws CommandError if the build has no build.json
   */
  constructor(
    private readonly directory: string,
    build: string,
    previous: ClusterRecord | null,
  ) {
    // Replace any existing copy, because a power loss may have left it incomplete.
    this.ownRelease = this.add(build, new Set());
    const record = buildsAtStart(this.ownRelease, previous);
    const canReturn = record.before !== null && fs.existsSync(this.#pathOf(record.before.release));
    this.record = canReturn ? record : { ...record, before: null };
    this.removeUnused(new Set());
  }

  programOf(role: keyof Entries, release: string = this.ownRelease): { entry: string; release: string } {
    return { entry: entriesIn(path.join(this.#pathOf(release), 'apps'))[role], release };
  }

  /** Records that the cluster has become ready on its current release. This makes the release a valid rollback target. */
  markServing(): void {
    const { untried: _, ...record } = this.record;
    this.record = record;
  }

  /**
   * Copies a build unless its release is in use, and returns the release.
   * @throws CommandError if the build has no build.json, or cannot be copied
   */
  add(build: string, inUse: ReadonlySet<string | undefined>): string {
    const release = releaseIn(build);
    if (release === null) throw new CommandError(`${build} has no build.json: run npm run build`);
    if (inUse.has(release)) return release;
    try {
      const copy = path.join(this.directory, '.new');
      fs.rmSync(copy, { recursive: true, force: true });
      copyBuild(build, copy);
      fs.rmSync(this.#pathOf(release), { recursive: true, force: true });
      fs.renameSync(copy, this.#pathOf(release));
    } catch (error) {
      requireNodeModules();
      throw new CommandError(`the build cannot be copied into ${this.directory}: ${(error as Error).message}`, { cause: error });
    }
    return release;
  }

  /** Deletes all builds except the current one, the rollback target, and those in use. */
  removeUnused(inUse: ReadonlySet<string | undefined>): void {
    const { release, before } = this.record;
    for (const name of fs.readdirSync(this.directory)) {
      if (name === release || name === before?.release || inUse.has(name) || isSystemFile(name)) continue;
      fs.rmSync(path.join(this.directory, name), { recursive: true, force: true });
    }
  }

  #pathOf(release: string): string {
    return path.join(this.directory, release);
  }
}

function copyBuild(build: string, copy: string): void {
  fs.mkdirSync(copy, { recursive: true });
  for (const name of ['build.json', ...PROGRAMS]) {
    const [from, to] = [path.join(build, name), path.join(copy, name)];
    fs.cpSync(from, to, { mode: fs.constants.COPYFILE_FICLONE });
    if (fs.existsSync(`${from}.map`)) copyMap(`${from}.map`, `${to}.map`);
  }
  fs.writeFileSync(path.join(copy, 'package.json'), '{ "type": "module" }\n');
  for (const part of OPTIONAL_PARTS)
    if (fs.existsSync(path.join(build, part))) fs.cpSync(path.join(build, part), path.join(copy, part), { recursive: true });
  linkPackages(build, copy);
}

/**
 * Copies a source map, and adds a `sourceRoot` so that the copy still points to the original sources. The map is edited as text,
 * because parsing it would slow down every start.
 */
function copyMap(from: string, to: string): void {
  const map = fs.readFileSync(from);
  fs.writeFileSync(to, `{"sourceRoot":${JSON.stringify(`${pathToFileURL(path.dirname(from)).href}/`)},`);
  fs.appendFileSync(to, map.subarray(map.indexOf('{') + 1));
}

/**
 * Makes the programs in `copy` resolve the same packages as those in `build`. An installed package can have dependencies both in
 * its own node_modules and in the project's. The two nearest node_modules folders are therefore both linked, so that Node
 * searches them in the original order.
 */
function linkPackages(build: string, copy: string): void {
  const [nearest, next] = packageFoldersAbove(build);
  if (nearest === undefined) return;
  if (next !== undefined) fs.symlinkSync(nearest, path.join(copy, 'apps/node_modules'));
  fs.symlinkSync(next ?? nearest, path.join(copy, 'node_modules'));
}

/** Returns the folders in which Node looks for the packages of a program in `directory`, nearest first. */
function packageFoldersAbove(directory: string): string[] {
  const parent = path.dirname(directory);
  const above = parent === directory ? [] : packageFoldersAbove(parent);
  const packages = path.join(directory, 'node_modules');
  return fs.existsSync(packages) ? [packages, ...above] : above;
}
