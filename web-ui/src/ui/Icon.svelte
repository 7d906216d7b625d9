<!-- A decorative icon in the current text colour. It needs text or a label next to it. -->
<script lang="ts" module>
  const PATHS: Record<string, string> = {
    check: 'M3.5 8.5l3 3 6-7',
    cross: 'M4.5 4.5l7 7M11.5 4.5l-7 7',
    minus: 'M4 8h8',
    dots: 'M3.6 8h.01M8 8h.01M12.4 8h.01',
    alert: 'M8 3.5v5.5M8 12h.01',
    info: 'M8 7.2V12M8 4h.01',
    play: 'M5.5 3.5l6.5 4.5-6.5 4.5z',
    stop: 'M4.5 4.5h7v7h-7z',
    pause: 'M5.5 4v8M10.5 4v8',
    bolt: 'M9 2.5L4.5 9H8l-1 4.5L11.5 7H8z',
    snow: 'M8 2.5v11M3.2 5.2l9.6 5.6M12.8 5.2l-9.6 5.6',
    sun: 'M8 5.2a2.8 2.8 0 100 5.6 2.8 2.8 0 000-5.6zM8 1.8v1M8 13.2v1M1.8 8h1M13.2 8h1M3.6 3.6l.7.7M11.7 11.7l.7.7M12.4 3.6l-.7.7M4.3 11.7l-.7.7',
    moon: 'M12.8 9.6A5.3 5.3 0 016.4 3.2a5.3 5.3 0 106.4 6.4z',
    auto: 'M8 2.5a5.5 5.5 0 100 11zM8 2.5a5.5 5.5 0 010 11',
    down: 'M4 6l4 4 4-4',
    right: 'M6 4l4 4-4 4',
    arrow: 'M3 8h9.5M9 4.5L12.5 8 9 11.5',
    retry: 'M12.7 8a4.7 4.7 0 11-1.5-3.5M12.8 2.5v2.8H10',
    copy: 'M6 6h7v7H6zM3 10V3h7',
    drain: 'M3 3.5h10M8 6v7M5 10l3 3 3-3',
    heal: 'M8 3.5v9M3.5 8h9',
    plus: 'M8 3.5v9M3.5 8h9',
    edit: 'M3 13l.6-3 7-7L13 5.400l-7 7zM9.200 4.400l2.400 2.400',
    warning: 'M8 2.500l6 10.500H2zM8 6.500v3M8 11.300h.01',
    import: 'M8 2.500V10M5 7l3 3 3-3M3 13h10',
    flag: 'M4 14V2.500M4 3h8l-1.500 3L12 9H4',
    lines: 'M3 4.500h10M3 8h10M3 11.500h6',
    more: 'M3.6 8h.01M8 8h.01M12.4 8h.01',
    back: 'M3.5 8a4.7 4.7 0 101.4-3.4L3.2 6.2M3.2 3v3.2h3.2M8 5.5V8l2 1.3',
    disk: 'M3 4.500c0-1.100 2.200-2 5-2s5 .900 5 2v7c0 1.100-2.200 2-5 2s-5-.900-5-2zM3 4.500c0 1.100 2.200 2 5 2s5-.900 5-2M3 8c0 1.100 2.200 2 5 2s5-.900 5-2',
    plug: 'M6 2.500v3M10 2.500v3M4.500 5.500h7v2a3.500 3.500 0 01-7 0zM8 11v3',
    search: 'M7 2.8a4.2 4.2 0 100 8.4 4.2 4.2 0 000-8.4zM10.2 10.2l3 3',
    screen: 'M2.5 3.5h11v7.5h-11zM6 13.5h4',
    question: 'M5.6 6a2.4 2.4 0 114 1.8C8.600 8.500 8 8.900 8 10M8 12.600h.01',
    first: 'M4.500 4v8M11.500 4L7.500 8l4 4',
    left: 'M10 4L6 8l4 4',
    share: 'M8 10V2.500M5.500 5L8 2.500 10.500 5M3.500 8.500v4.500h9V8.500',
    external: 'M9.500 3H13v3.500M13 3L7.500 8.500M11.500 9.500V13H3V4.500h3.500',
    server: 'M2.5 3h11v4h-11zM2.5 9h11v4h-11zM5 5h.01M5 11h.01',
    laptop: 'M3.5 4h9v6h-9zM1.5 12.5h13',
    anchor:
      'M8 6v7.5M5.5 8h5M3 9.5c.4 2.4 2.4 4 5 4s4.600-1.600 5-4M8 2.800a1.600 1.600 0 100 3.200 1.600 1.600 0 000-3.200z',
  };
</script>

<script lang="ts">
  let { name, size = 14 }: { name: string; size?: number } = $props();
</script>

<svg
  viewBox="0 0 16 16"
  style:width="{size / 16}rem"
  style:height="{size / 16}rem"
  aria-hidden="true"
  focusable="false"
>
  <path d={PATHS[name] ?? ''} stroke-width={name === 'more' ? 2.2 : undefined} />
</svg>

<style>
  svg {
    flex: none;
    fill: none;
    stroke: currentColor;
    stroke-width: 1.7;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
</style>
