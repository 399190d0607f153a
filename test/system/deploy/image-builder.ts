/**
 * Builds and runs images with Buildah, in a private store. Tests cannot rely on an image registry, so the two base images are
 * stand-ins: a minimal Debian, and the same with this machine's Node and npm. Needs root, buildah and mmdebstrap.
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';

/** The PATH of the official images. */
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const AUTHORITIES = '/etc/extra-authorities.pem';

async function run(command: string, ...args: string[]): Promise<string> {
  const env = { ...process.env, PATH, BUILDAH_ISOLATION: 'chroot' };
  const { stdout } = await promisify(execFile)(command, args, { env, maxBuffer: 64 * 1024 * 1024 }).catch(
    (error: Error & { stdout: string }) => Promise.reject(new Error(error.message + error.stdout)),
  );
  return stdout.trim();
}

export class ImageBuilder {
  readonly directory: string = mkdtempSync(path.join(tmpdir(), 'triptych-images-'));
  readonly #store = ['--root', `${this.directory}/store`, '--runroot', `${this.directory}/run`, '--storage-driver', 'vfs'];

  /** @throws Error if the base images cannot be created, for example without a network */
  async addBaseImages(): Promise<void> {
    if (process.getuid?.() !== 0) throw new Error('only root can make them');
    const container = await this.buildah('from', 'scratch');
    const root = await this.buildah('mount', container);
    // The mirror may be a snapshot that is weeks old.
    await run('mmdebstrap', '--quiet', '--variant=apt', '--aptopt=Acquire::Check-Valid-Until "false"', 'bookworm', root);
    await this.buildah('config', '--env', `PATH=${PATH}`, container);
    await this.buildah('commit', container, 'docker.io/library/debian:bookworm-slim');

    const npm = await run('sh', '-c', 'readlink -f "$(command -v npm)"');
    cpSync(realpathSync(await run('node', '-p', 'process.execPath')), `${root}/usr/local/bin/node`);
    cpSync(path.join(npm, '../..'), `${root}/usr/local/lib/node_modules/npm`, { recursive: true, dereference: true });
    symlinkSync('../lib/node_modules/npm/bin/npm-cli.js', `${root}/usr/local/bin/npm`);
    const authorities = process.env['NODE_EXTRA_CA_CERTS'];
    if (authorities !== undefined) {
      cpSync(authorities, root + AUTHORITIES, { dereference: true });
      await this.buildah('config', '--env', `NODE_EXTRA_CA_CERTS=${AUTHORITIES}`, container);
    }
    await this.buildah('commit', '--rm', container, 'docker.io/library/node:26-bookworm-slim');
  }

  /** Returns the standard output. Rejects with all output if the exit code is not 0. */
  buildah(...args: string[]): Promise<string> {
    return run('buildah', ...this.#store, ...args);
  }

  /** Runs a shell script as the image's user, in a new container whose only network is its own loopback interface. */
  async run(image: string, script: string): Promise<string> {
    const container = await this.buildah('from', '--pull-never', image);
    const isolated = ['--net', '--pid', '--fork', '--mount-proc', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
    return run('unshare', ...isolated, 'buildah', ...this.#store, 'run', container, 'sh', '-ec', `exec 2>&1; ${script}`);
  }

  /** Returns the size of the layers above the base image, and whether any layer or the metadata contains `secret`. */
  async inspect(image: string, secret: string): Promise<{ addedMb: number; hasSecret: boolean }> {
    const bytesOf = async (name: string, to: string): Promise<number> => {
      await this.buildah('push', '--disable-compression', name, `dir:${to}`);
      return readdirSync(to).reduce((sum, file) => sum + statSync(path.join(to, file)).size, 0);
    };
    const layers = mkdtempSync(`${this.directory}/layers-`);
    const added = (await bytesOf(image, `${layers}/image`)) - (await bytesOf('debian:bookworm-slim', `${layers}/base`));
    const found = await run('sh', '-c', 'grep -rlF "$0" "$1"; [ $? -lt 2 ]', secret, layers);
    return { addedMb: Math.round(added / 1e6), hasSecret: found !== '' };
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }
}
