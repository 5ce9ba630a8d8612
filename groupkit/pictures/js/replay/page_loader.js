// @ts-nocheck
// The program and the run stand in the page compressed. This unpacks them, and starts the program.

const unpack = (text) => {
  const bytes = Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).text();
};

const start = async () => {
  const [run, program] = [document.getElementById("run"), document.getElementById("program")];
  run.textContent = await unpack(run.textContent);
  const script = document.createElement("script");
  script.textContent = await unpack(program.textContent);
  program.replaceWith(script); // it runs now
  script.remove();
};

if (window.DecompressionStream) start();
else document.getElementById("replay").append("This browser is too old to play the run.");
