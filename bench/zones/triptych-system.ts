/** One `triptych serve` host in each zone, with the default settings and without access control. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { retried } from '@app/runtime';
import { SeededRandom } from '@app/time';
import { send } from '../../test/support/load/timed-load.js';
import { HEALTHY, type System } from './region.js';
import { quoted, type Zone } from './zone.js';

export const TRIPTYCH: System = {
  name: 'Triptych',
  async deploy({ programs }, { zones, newAgent }) {
    const triptych = (zone: Zone, ...args: string[]): Promise<string> =>
      zone.run(process.execPath, path.join(programs, 'cli', 'main.js'), ...args, '--data=data');
    const first = zones[0]!;
    for (const zone of zones) {
      const command = zone === first ? ['init', '--no-auth'] : ['join', await triptych(first, 'invite')];
      await triptych(zone, ...command, `--zone=${zone.name}`, `--advertise=${zone.address}`, '--workers=1');
      zone.servers = [`${quoted(process.execPath)} ${quoted(path.join(programs, 'server', 'main.js'))} --data=data`];
      zone.start();
    }
    const random = new SeededRandom(1);
    return {
      async untilHealthy() {
        const agent = newAgent();
        for (const { url } of zones) {
          await retried(async () => {
            const { failure } = await send(agent, { method: 'GET', url: `${url}/health/ready` });
            if (failure !== null) throw new Error(`${url} is not ready: ${failure}`);
          }, HEALTHY);
        }
        agent.destroy();
        await triptych(first, 'status', '--wait=3m');
        // No zone has a special role, so any may fail.
        return { 'any zone': random.pick(zones) };
      },
      async fill(workload) {
        writeFileSync(path.join(first.host.directory, 'films.json'), JSON.stringify(workload.films));
        await triptych(first, 'catalog', 'import', 'films.json');
        writeFileSync(path.join(first.host.directory, 'lists.csv'), workload.csv());
        await triptych(first, 'import', 'lists.csv');
      },
    };
  },
};
