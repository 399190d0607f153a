/** The baseline: a minimal Fastify server. It prints its port, and exits when standard input closes. */
import fastify from 'fastify';

const server = fastify();
server.get('/', () => ({ hello: 'world' }));
const address = await server.listen({ host: '127.0.0.1', port: 0 });
process.stdout.write(`${new URL(address).port}\n`);
process.stdin.resume();
process.stdin.on('end', () => process.exit(0));
