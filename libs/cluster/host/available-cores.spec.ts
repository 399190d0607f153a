import { expect, it } from 'vitest';
import { availableCores } from './available-cores.js';

it.each([
  { what: 'no cgroups', groups: '', quotas: { '': 100_000 }, cores: 16 },
  { what: 'only cgroup v2', groups: '0::/pod\n', quotas: { '': 100_000 }, cores: 16 },
  { what: 'no quota', groups: '1:cpu:/a\n', quotas: { '': -1, '/a': -1 }, cores: 16 },
  { what: 'a quota', groups: '3:cpuset:/\n2:cpuacct:/\n1:cpu:/a\n0::/\n', quotas: { '': -1, '/a': 250_000 }, cores: 2 },
  { what: "a parent's lower quota", groups: '4:cpu,cpuacct:/a/b\n', quotas: { '/a': 300_000, '/a/b': 800_000 }, cores: 3 },
  { what: "a container's quota", groups: '4:cpuacct,cpu:/docker/f00\n', quotas: { '': 400_000 }, cores: 4 },
  { what: 'less than a core', groups: '1:cpu:/\n', quotas: { '': 50_000 }, cores: 1 },
  { what: 'a quota above the machine', groups: '1:cpu:/\n', quotas: { '': 6_400_000 }, cores: 16 },
])('with $what, a process may use $cores of 16 cores', ({ groups, quotas, cores }) => {
  const files = new Map([['/proc/self/cgroup', groups]]);
  for (const [group, quota] of Object.entries(quotas)) {
    files.set(`/sys/fs/cgroup/cpu${group}/cpu.cfs_quota_us`, `${quota}\n`);
    files.set(`/sys/fs/cgroup/cpu${group}/cpu.cfs_period_us`, '100000\n');
  }
  expect(availableCores((file) => files.get(file) ?? '', 16)).toBe(cores);
});
