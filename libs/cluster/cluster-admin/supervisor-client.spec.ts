import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { CommandError, plainOutput } from '@app/terminal';
import { supervisorClient } from './supervisor-client.js';

let directory: string;
let socket: string;
let server: Server;
let answer: (outgoing: ServerResponse) => void;
beforeEach(async () => {
  directory = mkdtempSync(path.join(tmpdir(), 'triptych-socket-'));
  socket = path.join(directory, 'admin.sock');
  server = createServer((_, outgoing) => answer(outgoing)).listen(socket);
  await once(server, 'listening');
});
afterEach(() => {
  server.close();
  rmSync(directory, { recursive: true });
});

describe('a supervisor that dies during a call', () => {
  it.each([
    ['before it answers', (outgoing: ServerResponse) => void outgoing.socket!.destroy()],
    [
      'halfway through its answer',
      (outgoing: ServerResponse) => void outgoing.write('{"say":"b3 runs"}\n{"sa', () => outgoing.socket!.destroy()),
    ],
  ])('%s is reported in one line', async (_, dies) => {
    answer = dies;
    const calls = [
      () => supervisorClient(socket).status(),
      () => supervisorClient(socket).act('kill', 'a1'),
      () =>
        supervisorClient(socket).changeMembers(
          { kind: 'add', zone: 'zone-b' },
          plainOutput(() => {}),
        ),
    ];
    for (const call of calls) {
      const error = await call().catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(CommandError);
      expect((error as Error).message).toMatch(/^the supervisor exited before it responded: .+$/);
    }
  });
});
