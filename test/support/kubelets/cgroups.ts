/** Cgroups below those of the test, in every version 1 hierarchy, so that whatever limits the test also limits its nodes. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const ROOT = '/sys/fs/cgroup';

export const whyNoCgroups = (): string | null => (existsSync(`${ROOT}/memory/tasks`) ? null : 'it needs cgroup v1');

export function ownCgroups(): string[] {
  const lines = readFileSync('/proc/self/cgroup', 'utf8').matchAll(/^\d+:(?:name=)?([^:]+):(.*)$/gm);
  return [...lines].map(([, hierarchy, group]) => path.join(ROOT, hierarchy!, group!));
}

/** Creates a child of each parent unless it exists, and returns the children. */
export const childCgroups = (parents: readonly string[], name: string): string[] =>
  parents.map((parent) => {
    const child = path.join(parent, name);
    mkdirSync(child, { recursive: true });
    // A process cannot enter an empty cpuset.
    for (const file of ['cpuset.cpus', 'cpuset.mems'].filter((one) => existsSync(path.join(child, one))))
      writeFileSync(path.join(child, file), readFileSync(path.join(parent, file)));
    return child;
  });

/** @throws EBUSY while the group or a descendant has a process */
export function removeCgroup(group: string): void {
  if (!existsSync(group)) return;
  for (const entry of readdirSync(group, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(path.join(group, entry.name));
  rmdirSync(group);
}
