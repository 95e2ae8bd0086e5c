package driver

import (
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha512"
	"crypto/subtle"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Login has the file of the brokers' CA, and the credentials for SCRAM-SHA-512.
type Login struct {
	Authority string
	User      string
	Password  string
}

func (login Login) TLS() *tls.Config {
	authority, err := os.ReadFile(login.Authority)
	Check(err)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(authority)
	return &tls.Config{RootCAs: trusted}
}

// Scram is the client's side of one SCRAM-SHA-512 exchange (RFC 5802), which sarama leaves to the application.
type Scram struct {
	password, nonce, first string
	// The server's expected last message.
	verifier string
	steps    int
}

func (scram *Scram) Begin(user, password, _ string) error {
	nonce := rand.Text()
	*scram = Scram{password: password, nonce: nonce, first: "n=" + user + ",r=" + nonce}
	return nil
}

func (scram *Scram) Step(challenge string) (string, error) {
	scram.steps++
	switch {
	case scram.steps == 1:
		return "n,," + scram.first, nil
	case scram.steps == 2:
		return scram.prove(challenge)
	case challenge != scram.verifier:
		return "", fmt.Errorf("the server's signature is wrong: %q", challenge)
	}
	return "", nil
}

func (scram *Scram) Done() bool {
	return scram.steps > 2
}

func (scram *Scram) prove(challenge string) (string, error) {
	fields := strings.Split(challenge, ",")
	if len(fields) < 3 || !strings.HasPrefix(fields[0], "r="+scram.nonce) {
		return "", fmt.Errorf("the server's challenge is invalid: %q", challenge)
	}
	salt, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(fields[1], "s="))
	Check(err)
	iterations, err := strconv.Atoi(strings.TrimPrefix(fields[2], "i="))
	Check(err)
	salted, err := pbkdf2.Key(sha512.New, scram.password, salt, iterations, sha512.Size)
	Check(err)
	final := "c=biws," + fields[0]
	transcript := scram.first + "," + challenge + "," + final
	key := sign(salted, "Client Key")
	stored := sha512.Sum512(key)
	proof := sign(stored[:], transcript)
	subtle.XORBytes(proof, proof, key)
	scram.verifier = "v=" + base64.StdEncoding.EncodeToString(sign(sign(salted, "Server Key"), transcript))
	return final + ",p=" + base64.StdEncoding.EncodeToString(proof), nil
}

func sign(key []byte, text string) []byte {
	mac := hmac.New(sha512.New, key)
	mac.Write([]byte(text))
	return mac.Sum(nil)
}
