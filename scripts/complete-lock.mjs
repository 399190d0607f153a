/**
 * Adds the optional packages of other platforms to package-lock.json. npm omits them, and `npm ci` then rejects the file on those
 * platforms (in some npm versions, on all platforms). After changing dependencies, run `npm install --package-lock-only` and then
 * this script.
 *
 * The platform is derived from the package name, such as `@rspack/binding-linux-x64-gnu`. The entries have no checksum, because
 * computing one would require a download.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const OS = /android|darwin|freebsd|linux|netbsd|openbsd|openharmony|sunos|aix|win32|wasm32/;
const CPU = /arm64|arm|x64|ia32|ppc64|riscv64|s390x|loong64|mips64el|wasm32/;

const lock = JSON.parse(readFileSync('package-lock.json', 'utf8'));
let addedCount = 0;
for (const [place, wanting] of Object.entries(lock.packages)) {
  for (const [name, range] of Object.entries(wanting.optionalDependencies ?? {})) {
    if (isLocked(place, name)) continue;
    const platform = name.slice(name.indexOf('/') + 1);
    const os = OS.exec(platform)?.[0];
    if (os === undefined) {
      console.log(`skipped ${name}, a dependency of ${place}: its name contains no platform`);
      continue;
    }
    const libc = platform.includes('musl') ? ['musl'] : platform.includes('gnu') ? ['glibc'] : undefined;
    lock.packages[`node_modules/${name}`] = {
      version: range.replace(/^[\^~=]/, ''),
      cpu: [CPU.exec(platform.replace(os, ''))?.[0] ?? 'wasm32'],
      ...(wanting.dev ? { dev: true } : {}),
      ...(libc ? { libc } : {}),
      optional: true,
      // WebAssembly builds run anywhere. `none` keeps npm from installing one in addition to the native build.
      os: [os === 'wasm32' ? 'none' : os],
    };
    addedCount++;
  }
}
lock.packages = Object.fromEntries(Object.entries(lock.packages).sort(([a], [b]) => (a < b ? -1 : 1)));
writeFileSync('package-lock.json', `${JSON.stringify(lock, null, 2)}\n`);
console.log(`package-lock.json: added ${addedCount} packages of other platforms`);

/** Whether `name` is locked in any folder where a package at `place` would look for it. */
function isLocked(place, name) {
  for (let at = place; ; at = at.slice(0, Math.max(0, at.lastIndexOf('node_modules/') - 1))) {
    if (lock.packages[`${at === '' ? '' : `${at}/`}node_modules/${name}`]) return true;
    if (at === '') return false;
  }
}
