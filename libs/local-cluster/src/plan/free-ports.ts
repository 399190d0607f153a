/**
 * Finds free ports by binding and releasing them. Port 0 is not suitable, because the system then picks from the ephemeral range
 * (from 32768 on Linux, 49152 on macOS). An outgoing connection could take such a port while a node restarts.
 *
 * A released port also looks free to other processes, both before its node starts and while its node is down. The range is therefore
 * divided into sections, and a process reserves a section by binding the section's first port for UDP. The servers use only TCP.
 * The system releases the reservation when the process exits.
 */
import { randomInt } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { createServer, type Server } from 'node:net';
import { once } from 'node:events';
import { CommandError } from '@app/terminal';

const LOWEST_PORT = 10_000;
const HIGHEST_PORT = 32_000;
const SECTION_PORTS = 32;
const TRIES = 100;

/**
 * Ports above 1023 that `fetch` and browsers block. Readiness checks would fail on these ports. Source: Fetch standard, "port
 * blocking".
 */
export const BLOCKED_BY_FETCH: readonly number[] = [
  1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566, 6665, 6666, 6667, 6668, 6669, 6679, 6697, 10_080,
];

/** Returns the first port that cannot be used, with the reason, or null if all can. */
export async function firstUnusablePort(
  host: string,
  ports: readonly number[],
): Promise<{ port: number; reason: string } | null> {
  const blocked = ports.find((port) => BLOCKED_BY_FETCH.includes(port));
  if (blocked !== undefined) return { port: blocked, reason: 'cannot be used: browsers and fetch block it' };
  const servers: Server[] = [];
  try {
    for (const port of ports) {
      const server = createServer();
      try {
        server.listen({ host, port, exclusive: true });
        await once(server, 'listening');
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException;
        return { port, reason: code === 'EADDRINUSE' ? 'is in use' : `cannot be used: ${code ?? String(error)}` };
      }
      servers.push(server);
    }
    return null;
  } finally {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  }
}

/** Returns the socket that reserves the section starting at `port`, or null if the section is already reserved. */
async function reserveSection(host: string, port: number): Promise<Socket | null> {
  const socket = createSocket('udp4').unref();
  try {
    await once(socket.bind({ address: host, port, exclusive: true }), 'listening');
    return socket;
  } catch {
    socket.close();
    return null;
  }
}

/**
 * Returns the first of `count` consecutive free ports. No other call, in any process, returns these ports until this process exits.
 * @param host an IPv4 address
 */
export async function freePortBlock(host: string, count: number): Promise<number> {
  for (let left = TRIES; left > 0; left--) {
    const base = LOWEST_PORT + SECTION_PORTS * randomInt(Math.floor((HIGHEST_PORT - LOWEST_PORT - count) / SECTION_PORTS));
    const ports = Array.from({ length: count }, (_, index) => base + index);
    const sections = ports.filter((_, index) => index % SECTION_PORTS === 0);
    const reservations = await Promise.all(sections.map((port) => reserveSection(host, port)));
    if (!reservations.includes(null) && (await firstUnusablePort(host, ports)) === null) return base;
    for (const socket of reservations) socket?.close();
  }
  throw new CommandError(
    `found no ${count} consecutive free ports between ${LOWEST_PORT} and ${HIGHEST_PORT}: choose one with --port`,
  );
}
