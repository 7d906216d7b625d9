/** For the benchmark: the newcomer alone, on the demo whose link is in WOLFDEN_URL. */
import { browserPath, openPage, Steps } from './browser.mjs';
import { newcomer } from './newcomer.mjs';

const { browser, page, began } = await openPage(process.env.WOLFDEN_URL, browserPath());
const at = (id) => page.locator(`[data-testid="${id}"]`);
await newcomer({ page, steps: new Steps(), at, began, settleMs: 45_000 });
await browser.close();
