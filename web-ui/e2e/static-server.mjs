/** Serves the built page as static files. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join, normalize } from 'node:path';

const DIST = join(import.meta.dirname, '../dist');
const TYPES = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
  '.wasm': 'application/wasm',
};

/**
 * Serves the files of `root` below `folder`. `intercept(request, response)` sees each request
 * first, and returns true if it has answered.
 */
export async function servePage(folder, intercept = () => false, root = DIST) {
  const server = createServer((request, response) => {
    if (intercept(request, response)) return;
    const path = new URL(request.url, 'http://here').pathname;
    const file = normalize(
      join(root, path.slice(folder.length), path.endsWith('/') ? 'index.html' : ''),
    );
    if (
      !path.startsWith(folder) ||
      !file.startsWith(root) ||
      !existsSync(file) ||
      !statSync(file).isFile()
    ) {
      return void response.writeHead(404, { 'content-type': 'text/html' }).end('nothing here');
    }
    response.writeHead(200, { 'content-type': TYPES[extname(file)] ?? 'application/octet-stream' });
    createReadStream(file).pipe(response);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { server, url: `http://127.0.0.1:${server.address().port}${folder}` };
}
