//! Drives headless Chromium by sending it commands over a pipe.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tempfile::TempDir;

/// A shell wrapper that maps stdin and stdout to descriptors 3 and 4, which Chromium uses for commands and responses.
const LAUNCH_SCRIPT: &str = r#"exec "$0" "$@" 3<&0 4>&1 < /dev/null > /dev/null 2> /dev/null"#;

/// A script that runs in the page and lists its layout and accessibility problems.
const AUDIT_SCRIPT: &str = include_str!("flaws.js");

/// Browser events that indicate an error on the page.
const ERROR_EVENTS: [&str; 3] = ["Log.entryAdded", "Runtime.exceptionThrown", "Runtime.consoleAPICalled"];

/// A key for keyboard navigation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Key {
    /// Moves the focus to the next element.
    Tab,
    /// Follows a link or presses a button.
    Enter,
}

/// A Chromium process with one open page. It is killed on drop.
#[derive(Debug)]
pub struct Browser {
    child: Child,
    commands: ChildStdin,
    responses: BufReader<ChildStdout>,
    session: Option<String>,
    last_id: u64,
    events: Vec<Value>,
    _profile: TempDir,
}

impl Browser {
    /// Starts Chromium with an empty page.
    pub fn start() -> Result<Self> {
        let profile = tempfile::tempdir()?;

        let mut command = Command::new("sh");
        command.args([
            "-c", LAUNCH_SCRIPT, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--hide-scrollbars",
        ]);
        command.args(["--disable-background-networking", "--disable-component-update", "--disable-sync"]);
        command.args(["--disable-quic", "--no-first-run", "--remote-debugging-pipe"]);
        command.arg(format!("--user-data-dir={}", profile.path().display()));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;

        let commands = child.stdin.take().context("no pipe for commands")?;
        let responses = BufReader::new(child.stdout.take().context("no pipe for answers")?);
        let mut browser =
            Self { child, commands, responses, session: None, last_id: 0, events: Vec::new(), _profile: profile };

        let target = browser.run("Target.createTarget", &json!({ "url": "about:blank" }))?["targetId"].take();
        let attach = json!({ "targetId": target, "flatten": true });
        browser.session = browser.run("Target.attachToTarget", &attach)?["sessionId"].as_str().map(str::to_owned);

        for domain in ["Page", "Log", "Runtime"] {
            browser.run(&format!("{domain}.enable"), &json!({}))?;
        }
        Ok(browser)
    }

    /// Sets the width in pixels, and the theme: `light` or `dark`.
    pub fn set_screen(&mut self, width: u32, theme: &str) -> Result<()> {
        let size = json!({ "width": width, "height": 900, "deviceScaleFactor": 1, "mobile": false });
        self.run("Emulation.setDeviceMetricsOverride", &size)?;
        let theme = json!([{ "name": "prefers-color-scheme", "value": theme }]);
        self.run("Emulation.setEmulatedMedia", &json!({ "features": theme })).map(drop)
    }

    /// Opens a URL and waits until the page has loaded.
    pub fn open(&mut self, url: &str) -> Result<()> {
        self.events.clear();
        self.run("Page.navigate", &json!({ "url": url }))?;
        self.wait_for_page()
    }

    /// Clicks the link with this text, and waits for its page.
    pub fn follow(&mut self, link: &str) -> Result<()> {
        self.events.clear();
        self.evaluate(&format!("[...document.links].find(link => link.textContent == {link:?}).click()"))?;
        self.wait_for_page()
    }

    /// Moves the mouse to the centre of the first element that matches a CSS selector.
    pub fn hover(&mut self, selector: &str) -> Result<()> {
        let event = self.evaluate(&format!(
            "{{
                const element = document.querySelector({selector:?});
                element.scrollIntoView({{ block: 'center' }});
                const box = element.getBoundingClientRect();
                ({{ type: 'mouseMoved', x: box.x + box.width / 2, y: box.y + box.height / 2 }})
            }}"
        ))?;
        self.run("Input.dispatchMouseEvent", &event).map(drop)
    }

    /// Presses and releases a key.
    pub fn press(&mut self, key: Key) -> Result<()> {
        let (code, text) = match key {
            Key::Tab => (9, ""),
            Key::Enter => (13, "\r"),
        };
        let name = format!("{key:?}");
        let mut event =
            json!({ "type": "keyDown", "key": name, "code": name, "windowsVirtualKeyCode": code, "text": text });
        self.run("Input.dispatchKeyEvent", &event)?;
        event["type"] = "keyUp".into();
        self.run("Input.dispatchKeyEvent", &event).map(drop)
    }

    /// Presses Enter on the focused element and waits for the next page to load.
    pub fn enter(&mut self) -> Result<()> {
        self.events.clear();
        self.press(Key::Enter)?;
        self.wait_for_page()
    }

    /// Evaluates JavaScript in the page and returns the result.
    pub fn evaluate(&mut self, script: &str) -> Result<Value> {
        let mut response = self.run("Runtime.evaluate", &json!({ "expression": script, "returnByValue": true }))?;
        ensure!(response["exceptionDetails"].is_null(), "{script}: {response}");
        Ok(response["result"]["value"].take())
    }

    /// Fails if the page has clipped or low-contrast text, ambiguous accessible names, or console messages.
    pub fn check(&mut self) -> Result<()> {
        let flaws = self.evaluate(AUDIT_SCRIPT)?;
        ensure!(flaws == json!([]), "{flaws:#}");

        let messages: Vec<_> =
            self.events.iter().filter(|event| ERROR_EVENTS.iter().any(|name| event["method"] == *name)).collect();
        ensure!(messages.is_empty(), "{messages:?}");
        Ok(())
    }

    /// Takes a PNG screenshot from the top of the page down to `height`.
    pub fn picture(&mut self, width: u32, height: &Value) -> Result<Vec<u8>> {
        let clip = json!({ "x": 0, "y": 0, "width": width, "height": height, "scale": 1 });
        let image = self.run("Page.captureScreenshot", &json!({ "clip": clip, "captureBeyondViewport": true }))?;
        Ok(STANDARD.decode(image["data"].as_str().context("no picture")?)?)
    }

    fn run(&mut self, method: &str, parameters: &Value) -> Result<Value> {
        self.last_id += 1;
        let mut command = json!({ "id": self.last_id, "method": method, "params": parameters });
        if let Some(session) = &self.session {
            command["sessionId"] = session.as_str().into();
        }
        write!(self.commands, "{command}\0")?;

        // Events can arrive before the response. Save them for `check` and `wait_for_page`.
        loop {
            let mut response = self.read()?;
            if response["id"] == self.last_id {
                ensure!(response["error"].is_null(), "{method}: {response}");
                return Ok(response["result"].take());
            }
            self.events.push(response);
        }
    }

    fn read(&mut self) -> Result<Value> {
        let mut response = Vec::new();
        self.responses.read_until(0, &mut response)?;
        // Each message ends with a zero byte.
        response.pop().context("Chromium ended: install it with `apt-get install chromium`")?;
        Ok(serde_json::from_slice(&response)?)
    }

    fn wait_for_page(&mut self) -> Result<()> {
        while !self.events.iter().any(|event| event["method"] == "Page.loadEventFired") {
            let event = self.read()?;
            self.events.push(event);
        }
        Ok(())
    }
}

impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
