/** Builds the images that the Kubernetes guides need, and saves each as an archive. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { FORMER_RELEASE, FORMER_VERSION } from '../../support/former-release.js';
import { type InstalledPackage, installPackage, packageIn, packedTarball } from '../../support/installed-package.js';
import { SANDBOX_IMAGE } from '../../support/kubelets/kubelet-cluster.js';
import { ImageBuilder } from './image-builder.js';

const [, RELEASE, CONTAINERFILE] = /podman build -t (\S+) -f (\S+) \.$/m.exec(
  readFileSync('docs/operate/kubernetes.md', 'utf8'),
)!;

export const IMAGES = {
  sandbox: SANDBOX_IMAGE,
  release: RELEASE!,
  /** The same programs under another tag. */
  nextRelease: `${RELEASE}-next`,
  gateway: 'registry.example/my-gateway:0.0.1',
  nextGateway: 'registry.example/my-gateway:0.0.2',
  /** Exits at once. */
  brokenGateway: 'registry.example/my-gateway:0.0.3',
};

export const FORMER_IMAGE = `registry.example/triptych:${FORMER_VERSION}`;

export const archiveOf = (directory: string, image: string): string => path.join(directory, `${image.replace(/\W/g, '-')}.tar`);

export async function buildImages(directory: string): Promise<void> {
  const builder = new ImageBuilder();
  const npmrc = writeNpmrc(builder);
  const build = (image: string, file: string, context: string): Promise<string> =>
    builder.buildah('build', '--pull-never', '--secret', `id=npmrc,src=${npmrc}`, '-t', image, '-f', file, context);
  const derive = (image: string, base: string, instruction: string): Promise<string> => {
    const context = archiveOf(builder.directory, image);
    mkdirSync(context);
    writeFileSync(path.join(context, 'Containerfile'), `FROM ${base}\n${instruction}\n`);
    return build(image, path.join(context, 'Containerfile'), context);
  };
  const changeGateway = (image: string, script: string): Promise<string> =>
    derive(image, IMAGES.gateway, `USER 0\nRUN ${script}\nUSER 1000:1000`);

  const [installed] = await Promise.all([installPackage(), builder.addBaseImages()]);
  const buildRelease = async (): Promise<void> => {
    await build(IMAGES.release, path.resolve(CONTAINERFILE!), path.dirname(await packedTarball()));
    await derive(IMAGES.nextRelease, IMAGES.release, 'LABEL release=next');
    await derive(IMAGES.sandbox, 'docker.io/library/debian:bookworm-slim', 'ENTRYPOINT ["sleep", "infinity"]');
  };
  const buildGateway = async (): Promise<void> => {
    const project = await newProject(installed);
    await build(IMAGES.gateway, path.join(project, 'Containerfile'), project);
    await changeGateway(IMAGES.nextGateway, `sed -i 's/"version": "0.0.1"/"version": "0.0.2"/' package.json`);
    await changeGateway(IMAGES.brokenGateway, `echo 'throw new Error("broken")' > dist/main.js`);
  };
  try {
    await Promise.all([buildRelease(), buildGateway()]);
    await save(builder, IMAGES, directory);
  } finally {
    installed.remove();
    builder.remove();
  }
}

/** Builds the former release from its own Containerfile. */
export async function buildFormerImage(directory: string): Promise<void> {
  const builder = new ImageBuilder();
  const secret = `id=npmrc,src=${writeNpmrc(builder)}`;
  const [installed] = await Promise.all([installPackage(FORMER_RELEASE), builder.addBaseImages()]);
  try {
    const [file, context] = [
      path.join(packageIn(installed), 'deploy/Containerfile'),
      path.dirname(await packedTarball(FORMER_RELEASE)),
    ];
    // 0.4.0 uses this image only to install the package, which then downloads its own Node.
    await builder.buildah('tag', 'docker.io/library/node:26-bookworm-slim', 'docker.io/library/node:24-bookworm-slim');
    await builder.buildah('build', '--pull-never', '--secret', secret, '-t', FORMER_IMAGE, '-f', file, context);
    await save(builder, { FORMER_IMAGE }, directory);
  } finally {
    installed.remove();
    builder.remove();
  }
}

function writeNpmrc(builder: ImageBuilder): string {
  const npmrc = path.join(builder.directory, 'npmrc');
  writeFileSync(npmrc, `registry=${execFileSync('npm', ['config', 'get', 'registry'], { encoding: 'utf8' })}`);
  return npmrc;
}

async function newProject(installed: InstalledPackage): Promise<string> {
  await installed.run('npx', 'triptych', 'new', 'app', 'my-gateway');
  const app = installed.inside('my-gateway');
  await app.run('npm', 'install', '--package-lock-only', '--no-audit');
  return app.project;
}

async function save(builder: ImageBuilder, images: Record<string, string>, directory: string): Promise<void> {
  for (const image of Object.values(images))
    await builder.buildah('push', image, `docker-archive:${archiveOf(directory, image)}:${image}`);
}
