import { mount } from 'svelte';
import App from './App.svelte';
import './app.css';
import { useKey } from './lib/api/client';
import { takeKey } from './lib/api/key';
import { look } from './lib/theme.svelte';
import { simulator } from './sim/presence.svelte';

look.apply();
useKey(takeKey(window));
void simulator.probe();

const target = document.getElementById('app');
if (target === null) throw new Error('index.html has no element with the id "app"');

// What the page shows until it can draw itself.
target.replaceChildren();

export default mount(App, { target });
