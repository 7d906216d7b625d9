/** For the benchmark: first contentful paint with an empty cache. */
import { browserPath, launch } from './browser.mjs';
import { servePage } from './static-server.mjs';

const { server, url } = await servePage('/');
const browser = await launch(browserPath());
const page = await browser.newPage();
await page.goto(url);
const paint = await page.waitForFunction(
  () => performance.getEntriesByName('first-contentful-paint')[0]?.startTime,
);
console.log(`measured paint-ms ${await paint.jsonValue()}`);
await browser.close();
server.close();
