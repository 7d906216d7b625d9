/**
 * Nodes are added, evicted, added again and removed, and a disk is put to use, in a new lab of two
 * nodes.
 *
 *   WOLFDEN_URL=$(cluster dashboard) node e2e/growing-lab.mjs
 */
import {
  accessibilityErrors,
  browserPath,
  check,
  eventually,
  openPage,
  savePicture,
  StepRunner,
} from './browser.mjs';

const { browser, page, problems } = await openPage(process.env.WOLFDEN_URL, browserPath());
const steps = new StepRunner(page);
const byTestId = (id) => page.getByTestId(id);
const sees = (id, hasText) => byTestId(id).filter({ hasText }).first().waitFor();
const isUp = (node) => byTestId(`node-row-${node}`).getByText('Up', { exact: true }).waitFor();
async function chooseAndConfirm(menu, item) {
  await byTestId(menu).click();
  await byTestId(`${menu}-${item}`).click();
  await byTestId('confirm').click();
}
async function evictNorth() {
  await chooseAndConfirm('node-menu-north', 'evict');
  await byTestId('evicted-north').waitFor();
  await byTestId('node-row-north').waitFor({ state: 'detached' });
}

await steps.step('a taken name is refused, and a new node joins', async () => {
  await byTestId('nav-Nodes').click();
  await isUp('n2');
  await byTestId('new-node-name').fill('N2');
  await page.keyboard.press('Enter');
  await sees('add-node-problem', 'n2 is already a member');
  await byTestId('new-node-name').fill('north');
  await byTestId('add-node').click();
  await sees('command', 'cluster lab add north');
  await isUp('north');
});

await steps.step('an evicted node is listed apart, and joins again', async () => {
  await evictNorth();
  await savePicture(page, 'nodes-evicted');
  const errors = await accessibilityErrors(page);
  check(errors.length === 0, errors.slice(0, 3).join(' | '));
  await byTestId('add-again-north').click();
  await isUp('north');
  await byTestId('evicted-north').waitFor({ state: 'detached' });
});

await steps.step('an evicted node is removed', async () => {
  await evictNorth();
  await chooseAndConfirm('evicted-menu-north', 'remove');
  await byTestId('evicted-north').waitFor({ state: 'detached' });
});

await steps.step('a spare disk is attached, and becomes a resource', async () => {
  await byTestId('nav-Disks').click();
  await byTestId('attach-disk').click();
  await byTestId('add-disk-disk4').click();
  await sees('disk-Cluster Disk 4', /Online\s*Available Storage.*n[12]\s*disk4/s);
  await savePicture(page, 'disks');
});

await steps.step('the disk becomes a shared volume, and an ordinary disk again', async () => {
  await byTestId('assign-Cluster Disk 4').click();
  await byTestId('assign-Cluster Disk 4-share').click();
  await sees('volume-Volume1', 'n1: Direct');
  await byTestId('redirect-Volume1').click();
  await sees('volume-Volume1', 'n1: File system redirected');
  await savePicture(page, 'shared-volume');
  await byTestId('unshare-Volume1').click();
  await byTestId('assign-Cluster Disk 4').waitFor();
});

await steps.step('the disk is renamed, but not to a name that is taken', async () => {
  await byTestId('resource-menu-Cluster Disk 4').click();
  await byTestId('resource-menu-Cluster Disk 4-rename').click();
  await page.getByLabel('New name').fill('Cluster Name');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await page.getByLabel('New name').fill('Data');
  await page.keyboard.press('Enter');
  await sees('disk-Data', 'Online');
});

await steps.step('the online disk is removed, and is a spare disk again', async () => {
  await chooseAndConfirm('resource-menu-Data', 'delete');
  await byTestId('add-disk-disk4').waitFor();
});

await steps.step('nodes are assigned to sites, and a node leaves its site', async () => {
  async function setSite(node, site) {
    await page.getByLabel(`Site of ${node}`).fill(site);
    await page.keyboard.press('Enter');
  }

  await byTestId('nav-Nodes').click();
  await setSite('n1', 'London');
  await setSite('n2', 'New York');
  await sees('site-note', /With\s+2\s+sites/);
  await setSite('n2', '');
  await byTestId('site-note').waitFor({ state: 'detached' });
});

await steps.step('the witness is placed at a separate site', async () => {
  const field = page.getByLabel('Site of the witness');
  await field.fill('West Europe');
  await field.press('Enter');
  await sees('command', "cluster lab site 'West Europe' --witness");

  // The reopened page shows what the lab reports, instead of what was typed.
  await byTestId('nav-Disks').click();
  await field.waitFor({ state: 'detached' });
  await byTestId('nav-Nodes').click();
  await eventually('the site is shown', async () => (await field.inputValue()) === 'West Europe');
});

await steps.step('the last command has most of the width of a phone', async () => {
  await page.setViewportSize({ width: 390, height: 844 });
  const { width } = await byTestId('command').boundingBox();
  check(width > 280, `the command is ${width} pixels wide`);
});

await steps.step('the page threw no errors', async () =>
  check(problems.length === 0, problems.join(' | ')),
);

await browser.close();
process.exit(steps.summary());
