/** Stands in for the recommendations service during development. It considers the same few films similar to every film. */
import { createServer } from 'node:http';

const FILMS = ['the-matrix-1999', 'memento-2001', 'alien-1979', 'the-prestige-2006', 'minority-report-2002'];
const { port } = new URL(process.env.RECOMMENDATIONS_URL ?? 'http://127.0.0.1:4000');

createServer((request, response) => {
  const film = /^\/films\/([^/]+)\/similar$/.exec(request.url ?? '')?.[1];
  response.writeHead(film === undefined ? 404 : 200, { 'Content-Type': 'application/json' });
  response.end(JSON.stringify({ films: FILMS.filter((other) => other !== film) }));
}).listen(Number(port), '127.0.0.1', () => console.log(`The stand-in listens on port ${port}. Its pid is ${process.pid}.`));
